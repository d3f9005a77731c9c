// captured.h - the markers of a file that `syzygy capture` has written. Pure; accepts any bytes.
//
//   -- syzygy:captured 3f9a0c61d09e5b27
//   -- syzygy:record alembic_version version_num='ae10' replaces '1975'
//   -- syzygy:tool because it reads table accounts
//
// A record is data rather than SQL, so that it can be written before the migration runs, and be removed again.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace syzygy::migration {

// The history table of a tool whose migrations are code. The names are as the database stores them.
struct ToolTable {
  std::string schema;  // empty: it is on the search path
  std::string name;
  std::string id_column;

  friend bool operator==(const ToolTable&, const ToolTable&) = default;
};

// The row by which that tool knows that a migration is applied.
struct ToolRecord {
  ToolTable table;
  std::string id;
  std::vector<std::pair<std::string, std::string>> columns = {};  // the others, with their values
  std::vector<std::string> replaces = {};  // IDs whose rows it removes: Alembic lists only the latest

  friend bool operator==(const ToolRecord&, const ToolRecord&) = default;
};

struct Captured {
  std::string digest = {};               // of what the tool sent; empty for a baseline
  std::vector<ToolRecord> records = {};  // several only in a baseline
  // Set for a tool step, which the tool runs itself. Its statements serve only the checks.
  std::optional<std::string> tool_reason = std::nullopt;

  friend bool operator==(const Captured&, const Captured&) = default;
};

// `text` follows the marker's name. The error says what to write.
std::expected<ToolRecord, std::string> read_record_marker(std::string_view text);
// "[schema.]table.column"
std::optional<ToolTable> read_tool_table(std::string_view text);

// The markers, a line each. REQUIRES: no name or value contains a line break.
std::string markers_of(const Captured& captured);

// As SQL spells it, quoted only if necessary.
std::string to_string(const ToolTable& table);

// For a tool whose records replace each other, as Alembic's do.
inline constexpr std::string_view kHotfixOfChain =
    "A hotfix of an older release cannot have its own revision, because Alembic refuses a database whose revision it "
    "lacks. Add the revision to the newest deployed release instead, with that release's latest revision as its "
    "down_revision, and apply it with that release's migrate --pre-deploy. All regions share the database, so then "
    "ship the hotfix's code without a migration.";

}  // namespace syzygy::migration
