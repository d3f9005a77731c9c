// writing.h - how each format writes a migration: its directives, its number, and the files that list it (atlas.sum,
// Drizzle's journal). `syzygy new` and `syzygy split` both build their files from these parts. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "migration/source/formats.h"

namespace syzygy::migration {

struct LaidFile {
  std::string name;  // within the directory: "0008_drop_users_email.sql"
  std::string bytes;
  bool replaces = false;
  std::string was;  // the previous contents
};

// One direction of a migration.
struct Section {
  std::string sql;  // empty, or ending with a line break
  bool no_transaction = false;
  std::string markers = {};  // Syzygy's own, a line each
};

// The file of an up migration, with the format's directives. `down` only if it belongs in the same file. Flyway's
// `no_transaction` belongs in NAME.sql.conf, which the caller writes.
std::string migration_text(std::string_view format, const Section& up, const std::optional<Section>& down);

// The version of a migration, without the name that a shared number adds to its id; empty if it has none.
std::string version_of(const Migration& migration);
// The next version of at least the same width: "0009" -> "0010", "1.9" -> "1.10". REQUIRES: it begins with a digit.
std::string next_version(std::string_view version);
// Whether the format runs version `a` before `b`.
bool runs_before(const Format& format, std::string_view a, std::string_view b);
// The version that a new last migration must follow; empty if there is none. Errors: MIGRATIONS_BAD_NAME if no number
// can follow the last migration.
Result<std::string> last_version(const Listing& listing, const Format& format,
                                 const std::vector<Migration>& migrations);

// Appends the format's list of migrations to `files`, if it has one. Errors: as journal_with().
Result<void> add_index(const Listing& listing, const Format& format, Dialect dialect, Instant now,
                       std::vector<LaidFile>& files);

}  // namespace syzygy::migration
