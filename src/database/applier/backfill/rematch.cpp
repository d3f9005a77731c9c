#include "applier/backfill/rematch.h"

#include <fmt/format.h>

#include <cstdlib>
#include <optional>
#include <string>

#include "applier/progress.h"
#include "base/escaping.h"
#include "base/join.h"
#include "db/backfilling.h"
#include "migration/sql/editing/rematch_query.h"

namespace syzygy::applier {
namespace {

// Leaves its transaction open.
db::Sql<db::Rows> read_rematches(db::Driver& db, const std::string& settings, const std::string& query,
                                 std::size_t index, const db::RunOptions& waits) {
  SYZYGY_TRY(db.begin_write());
  SYZYGY_TRY(db.backfilling().apply_settings(settings, false));
  SYZYGY_TRY(db.backfilling().limit_statement_time(kRematchTimeMax));
  SYZYGY_TRY(db.write({"set transaction read only"}));  // an assignment may call nextval()
  // As a statement of the migration, the scan can be cancelled.
  SYZYGY_TRY(db.submit({"declare syzygy_rematches no scroll cursor for " + query, index}, waits));
  return db.query("fetch all syzygy_rematches");
}

}  // namespace

void report_rematches(StepRunner& runner, const history::BackfillRecord& record, std::size_t index) {
  db::Driver& db = runner.session().db();
  const StepContext& context = runner.context();
  if (db.backfilling().dialect() != migration::Dialect::kPostgres || context.stop.stop_requested()) return;
  const std::optional<std::string> query =
      migration::rematch_query(record.statement, record.key, record.last_key, kRematchRowsMax);
  if (!query) return;
  const std::string table = sanitize_line(record.table);
  const db::RunOptions waits =
      runner.reporter().run_options(context, "checking the rows of " + table, YieldPolicy::kNever);
  const db::Sql<db::Rows> found = read_rematches(db, record.settings, *query, index, waits);
  db.rollback();
  if (!found) {  // the server's message may quote a row
    return report(
        context.progress, Progress::Kind::kNotice,
        "the backfill is complete, but could not check whether a concurrent write has undone it in a row of " + table +
            ". To check, select the rows with its WHERE");
  }
  if (found->empty()) return;
  const std::size_t rows = std::strtoull(found->front()[0].c_str(), nullptr, 10);
  const bool has_more = found->front()[1] == std::to_string(kRematchRowsMax);
  report(context.progress, Progress::Kind::kWarning,
         fmt::format("{}{} of {} {} the backfill's condition again. Code that saves a whole row can undo a backfill. "
                     "Select the rows with its WHERE, and if they need the change, repeat it in a new migration",
                     has_more ? "at least " : "", quantity(rows, "row"), table, rows == 1 ? "matches" : "match"),
         CodedMessage{"BACKFILL_ROWS_MATCH", {{"table", record.table}, {"count", std::to_string(rows)}}});
}

}  // namespace syzygy::applier
