#include "migration/rewrite/sql/column_guard.h"

#include <fmt/format.h>

#include <string_view>

#include "base/join.h"
#include "migration/sql/generated/guard_text.h"

namespace syzygy::migration {
namespace {

// A plan shows types and expressions in the server's own spelling, without evaluating a volatile one. Each of these is
// an SQL expression for the text of one expression.
struct PlannedValues {
  std::string live;
  std::string declared;

  void add(const std::string& of_database, const std::string& of_migration) {
    append_item(live, ", ", of_database);
    append_item(declared, ", ", of_migration);
  }
};

constexpr std::string_view kColumnGuard = R"(DO $syzygy$
DECLARE
  live record;
  actual json;
  expected json;
BEGIN
  SELECT format_type(atttypid, atttypmod) AS type, attcollation, typcollation, attnotnull, pg_get_expr(adbin, adrelid) AS value INTO live
    FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    WHERE attrelid = {table}::regclass AND attname = {column};
  IF NOT FOUND THEN RETURN; END IF;
{plans}  IF {differs} THEN
    RAISE EXCEPTION '%', {problem}
      USING HINT = {hint};
  END IF;
END
$syzygy$)";

constexpr std::string_view kPlanOfValues =
    "  EXECUTE 'EXPLAIN (VERBOSE, FORMAT JSON) SELECT ' || concat_ws(', ', {}) INTO {};\n";

std::string as_live_type(const std::string& text) { return "format('(%s)::%s', " + text + ", live.type)"; }

std::string expected_collation(const ColumnType& type) {
  constexpr std::string_view kKeyword = " COLLATE ";
  if (type.collation.empty()) return "live.typcollation";
  return as_sql_text(type.collation.substr(kKeyword.size())) + "::regcollation";
}

}  // namespace

std::string column_guard_sql(const std::string& table, const std::string& column, const ExpectedColumn& expected) {
  PlannedValues planned;
  std::string differs;
  std::string repair;
  const auto repair_with = [&](const std::string& change) {
    append_item(repair, ", ", "ALTER COLUMN " + sql_name(column) + " " + change);
  };
  if (expected.type) {
    planned.add("'NULL::' || live.type", as_sql_text("NULL::" + expected.type->name));
    append_item(differs, " OR ", "live.attcollation <> " + expected_collation(*expected.type));
    repair_with("TYPE " + expected.type->name + expected.type->collation);
  }
  if (expected.not_null) {
    append_item(differs, " OR ", *expected.not_null ? "NOT live.attnotnull" : "live.attnotnull");
    repair_with(*expected.not_null ? "SET NOT NULL" : "DROP NOT NULL");
  }
  if (const auto& value = expected.default_value) {
    planned.add(as_live_type("coalesce(live.value, 'NULL')"),
                as_live_type(as_sql_text(value->empty() ? "NULL" : *value)));
    repair_with(value->empty() ? "DROP DEFAULT" : "SET DEFAULT " + *value);
  }
  std::string plans;
  if (!planned.live.empty()) {
    plans =
        fmt::format(kPlanOfValues, planned.live, "actual") + fmt::format(kPlanOfValues, planned.declared, "expected");
    append_item(differs, " OR ", "actual -> 0 -> 'Plan' ->> 'Output' <> expected -> 0 -> 'Plan' ->> 'Output'");
  }
  const std::string problem = fmt::format("column {} of {} {}", column, table, kDiffersFromMigrations);
  const std::string hint = fmt::format(
      "Run this statement, which can block the table while it reads every row, then rerun the migration: ALTER TABLE "
      "{} {};",
      table, repair);
  return fmt::format(kColumnGuard, fmt::arg("table", as_sql_text(table)), fmt::arg("column", as_sql_text(column)),
                     fmt::arg("plans", plans), fmt::arg("differs", differs), fmt::arg("problem", as_sql_text(problem)),
                     fmt::arg("hint", as_sql_text(hint)));
}

}  // namespace syzygy::migration
