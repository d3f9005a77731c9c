#include "applier/backfill/rematch.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "applier/progress.h"
#include "base/escaping.h"
#include "base/join.h"
#include "db/backfilling.h"
#include "db/quote.h"
#include "migration/sql/batched_statement.h"
#include "migration/sql/keywords.h"
#include "migration/sql/object_name.h"
#include "migration/sql/update_text.h"

namespace syzygy::applier {
namespace {

// Applies the assignments to a copy of each matching row. A row that would not change is finished. If one would change
// and still match, as with SET n = n + 1 WHERE n > 0, the condition does not exclude finished rows, and the query
// returns nothing.
constexpr std::string_view kRematchQuery =
    R"sql(select pg_catalog.count(distinct syzygy_key), pg_catalog.count(*) from (
  select row({key})::text as syzygy_key, exists (select from {updated} where ({condition})) as syzygy_stays
  from {tables}
  where {visited} and case when ({condition}) then row({columns})::text <> (select row({columns})::text from {updated}) end
    and ({condition})
  limit {limit}) matching
having not pg_catalog.bool_or(syzygy_stays))sql";

// Nullopt unless the statement is an UPDATE whose condition reads a column that it assigns.
std::optional<std::string> rematch_query(const history::BackfillRecord& record) {
  constexpr migration::Dialect kDialect = migration::Dialect::kPostgres;
  const auto statement = migration::read_batched(kDialect, record.statement);
  const auto update = migration::read_update_text(record.statement);
  if (!statement || !update || record.last_key.empty()) return std::nullopt;
  const std::string& alias = statement->qualifier;
  const auto qualified = [&](const std::string& column) { return alias + "." + db::quoted_identifier(column); };

  const auto tested = migration::names_in(kDialect, statement->condition);
  std::string columns;
  std::string values;
  for (const migration::UpdateText::Assignment& assignment : update->assignments) {
    if (std::ranges::count(tested, assignment.column) == 0) continue;
    append_item(columns, ", ", qualified(assignment.column));
    append_item(values, ", ", migration::as_sql_text(assignment.column) + ", " + assignment.written_value);
  }
  if (columns.empty()) return std::nullopt;

  std::vector<std::string> key;
  for (const std::string& column : record.key) key.push_back(qualified(column));
  std::string tables = fmt::format("{}{} as {}", statement->only ? "only " : "", statement->table_sql, alias);
  if (!update->joined.empty()) tables += ", " + update->joined;
  // Under the table's own name, so that the condition reads the copy. The arguments still read the stored row.
  const std::string updated =
      fmt::format("pg_catalog.jsonb_populate_record({0}.*, pg_catalog.jsonb_build_object({1})) as {0}", alias, values);
  return fmt::format(
      kRematchQuery, fmt::arg("key", migration::join_key(key)), fmt::arg("updated", updated),
      fmt::arg("condition", statement->condition), fmt::arg("tables", tables), fmt::arg("columns", columns),
      fmt::arg("visited", migration::key_range(key, {}, migration::split_key(kDialect, record.last_key))),
      fmt::arg("limit", kRematchRowsMax));
}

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
  const std::optional<std::string> query = rematch_query(record);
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
