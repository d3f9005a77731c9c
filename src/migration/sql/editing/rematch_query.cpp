#include "migration/sql/editing/rematch_query.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/join.h"
#include "migration/sql/editing/batched_statement.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/object_name.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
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

}  // namespace

std::optional<std::string> rematch_query(std::string_view backfill, const std::vector<std::string>& key_columns,
                                         std::string_view last_key, std::size_t limit) {
  const auto statement = read_batched(Dialect::kPostgres, backfill);
  const auto update = read_update_text(backfill);
  if (!statement || !update || last_key.empty()) return std::nullopt;
  const std::string& alias = statement->qualifier;
  const auto qualified = [&](const std::string& column) { return alias + "." + sql_name(column); };

  const auto tested = names_in(Dialect::kPostgres, statement->condition);
  std::string columns;
  std::string values;
  for (const UpdateText::Assignment& assignment : update->assignments) {
    if (std::ranges::count(tested, assignment.column) == 0) continue;
    append_item(columns, ", ", qualified(assignment.column));
    append_item(values, ", ", as_sql_text(assignment.column) + ", " + assignment.written_value);
  }
  if (columns.empty()) return std::nullopt;

  std::vector<std::string> key;
  for (const std::string& column : key_columns) key.push_back(qualified(column));
  std::string tables = fmt::format("{}{} as {}", statement->only ? "only " : "", statement->table_sql, alias);
  if (!update->joined.empty()) tables += ", " + update->joined;
  // Under the table's own name, so that the condition reads the copy. The arguments still read the stored row.
  const std::string updated =
      fmt::format("pg_catalog.jsonb_populate_record({0}.*, pg_catalog.jsonb_build_object({1})) as {0}", alias, values);
  return fmt::format(
      kRematchQuery, fmt::arg("key", join_key(key)), fmt::arg("updated", updated),
      fmt::arg("condition", statement->condition), fmt::arg("tables", tables), fmt::arg("columns", columns),
      fmt::arg("visited", key_range(key, {}, split_key(Dialect::kPostgres, last_key))), fmt::arg("limit", limit));
}

}  // namespace syzygy::migration
