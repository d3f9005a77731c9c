// foreign.h - reads other tools' history tables, adopts them, and keeps them in sync.
//
// A tool is recognised by the columns of its table (foreign/tool.h). Only read_foreign() touches the database;
// the rest is pure. A "kept" table is one that Syzygy updates together with its own history.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "db/driver.h"
#include "history/records.h"
#include "migration/plan/suggestion.h"

namespace syzygy::history {

// Finds the tables that may be other tools' histories.
db::Query foreign_candidates(const db::Driver& db);

// `candidates` are the rows of that query. If the project's settings name a table and it exists, that tool's other
// tables are taken to belong to other projects.
db::Sql<std::vector<ForeignHistory>> read_foreign(db::Driver& db, const db::Rows& candidates,
                                                  const migration::ProjectSchemas& schemas);

// The steps to record as applied, in directory order. `at` overrides the table with everything up to that id; "zero"
// means nothing. Errors: FOREIGN_DIRTY, FOREIGN_UNKNOWN_VERSION, NOTHING_TO_ADOPT, STEP_UNKNOWN.
Result<std::vector<KnownStep>> plan_adoption(const std::vector<ForeignHistory>& foreign,
                                             const std::vector<KnownStep>& directory, const std::optional<StepId>& at,
                                             const migration::CommandFlags& flags = {});

// The table that records exactly the adopted steps and can be kept. nullptr if there is none.
const ForeignHistory* matching_history(const std::vector<ForeignHistory>& foreign,
                                       const std::vector<KnownStep>& directory, const std::vector<StepId>& adopted);

// Whether the table was read and lists no migration, as in a schema-only copy.
bool records_nothing(const ForeignHistory& theirs);

// False for a tool whose migrations are programs (Rails, Django), never a directory of SQL files.
bool may_be_of_sql_files(const ForeignHistory& theirs);

// "goose left migration 3 partly applied, ...", for the caller to complete. REQUIRES: theirs.dirty.
std::string dirty_history_message(const ForeignHistory& theirs);

// How a kept table differs from Syzygy's history after the other tool has run.
struct Drift {
  std::vector<KnownStep> applied;  // only in the other tool's table
  std::vector<StepId> reverted;    // only in Syzygy's history

  [[nodiscard]] bool empty() const { return applied.empty() && reverted.empty(); }
};
// `applied` comes from Syzygy's history. A version that is in neither it nor the directory belongs to a newer image,
// and is not drift.
Drift drift_of(const ForeignHistory& kept, const std::vector<KnownStep>& directory, const std::vector<StepId>& applied);

// Whether the tool takes the step for applied. Only the last row of a repeatable file counts.
bool lists(const ForeignHistory& theirs, const KnownStep& step);

// A kept table, and its encoding in the fence row.
struct KeptTable {
  std::string tool;
  std::string table;
};
std::string to_text(const KeptTable& kept);
std::optional<KeptTable> kept_table(std::string_view text);

// The statements that record in a kept table that `step` was applied or reverted. `applied` is Syzygy's history
// including that step. None if the table cannot represent it (golang-migrate's single row, after a gap).
std::vector<db::Query> queries_to_keep(const db::SqlSyntax& db, const KeptTable& kept, const Step& step,
                                       const std::vector<KnownStep>& directory, const std::vector<StepId>& applied,
                                       Duration took, const std::string& who);

// The statements that give the row of the migration `id` the checksum that it has in `directory`.
std::vector<db::Query> queries_to_refresh(const db::SqlSyntax& db, const KeptTable& kept, const StepId& id,
                                          const std::vector<KnownStep>& directory);

// The value for golang-migrate's single row: the last applied version, if the applied steps are a prefix of the
// directory. Otherwise `possible` is false, and the row must not change.
struct ForeignVersion {
  bool possible = false;
  std::optional<std::string> version;  // nullopt: nothing is applied, so the row is deleted
};
ForeignVersion foreign_version(const std::vector<KnownStep>& directory, const std::vector<StepId>& applied);

}  // namespace syzygy::history
