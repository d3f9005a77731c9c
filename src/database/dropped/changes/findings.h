// findings.h - what a restore of changed rows has found besides each row's outcome. Plain values, and their reader.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dropped/session.h"

namespace syzygy::dropped {

struct NamedCount {
  std::string name;
  std::uint64_t rows = 0;
};

// A column or table that is gone, and that values of the migration may have come from.
struct LostSource {
  std::string object;       // "users.fax"
  std::string copy;         // the name of its copy; empty: it has none
  bool is_present = false;  // another one has its name, but not its values
  std::string addition;     // SQL that adds it again, if the change log has its values
  bool is_unkept = false;   // it exists, but the migration has deleted or overwritten values of it in a gap
};

// A column or table that values of the migration may have come from, and that cannot return in all of its rows.
struct MissingSource {
  std::string object;        // "guests.prefs"
  std::string destinations;  // "badges.phone, badges.fax"
  std::string copy;          // the newer log or the restored copy that has those rows; empty: the migration's own logs
  std::uint64_t rows = 0;
  bool is_in_row = false;      // each value has stayed in its row
  bool needs_partial = false;  // --partial would return it, because only other columns of those rows were written later
};

// Rows that hold unique values which missing rows need.
struct Conflict {
  std::string table;
  std::string index;
  std::uint64_t rows = 0;
  std::string keys;  // of the first rows, such as "id 4, 5"; empty if they may be personal data
};

struct Findings {
  std::vector<NamedCount> inserted;  // by table
  std::vector<LostSource> lost;
  std::vector<MissingSource> missing;  // the newest copy first
  std::vector<Conflict> conflicts;
  std::vector<std::string> removals;  // statements that delete those conflicting rows whose loss is none
  bool can_detach = false;            // --partial would return a row without its reference to a deleted one
};

// Inside CopySession::write(), once every row has an outcome. `work` is the prefix of the working tables. It adds some
// that nothing protects, so the same transaction must drop them.
db::Sql<Findings> read_findings(CopySession& session, const std::string& work);

std::uint64_t count_in(const std::string& text);

}  // namespace syzygy::dropped
