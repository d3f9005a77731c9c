#include "db/postgres/legacy_swap.h"

#include <fmt/format.h>

#include <utility>

#include "migration/rewrite/sql/bridge.h"
#include "migration/rewrite/sql/conversion.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::db {
namespace {

// What the live database says about a swap.
struct SwapState {
  std::string conversion;  // the expression in the trigger function
  bool varies = false;     // evaluating it again gives other values
  std::string type;        // of the copy
  bool can_truncate = false;
  bool array = false;
  bool rows_hidden = false;
  std::string later_triggers;  // that can change a row after it was copied
};

Sql<SwapState> read_swap_state(Connection& db, const migration::LegacySwap& swap) {
  // The element type of an array, also behind a domain, decides whether a cast truncates.
  auto rows = SYZYGY_TRY(db.query(
      R"(with col as (
  select a.attname = (pg_catalog.parse_ident($3))[1] as is_copy, pg_catalog.format_type(a.atttypid, a.atttypmod) as type,
    t.typcategory = 'A' as is_array, coalesce(e.typcategory, t.typcategory) as category
  from pg_catalog.pg_attribute a join pg_catalog.pg_type t on t.oid = a.atttypid
    left join pg_catalog.pg_type b on b.oid = t.typbasetype
    left join pg_catalog.pg_type e on e.oid = coalesce(b.typelem, t.typelem) and t.typcategory = 'A'
  where a.attrelid = $1::pg_catalog.regclass and a.attname in ((pg_catalog.parse_ident($3))[1], (pg_catalog.parse_ident($2))[1]))
select p.prosrc, type, category = 'S' or 'V' = all (select category from col), is_array,
  pg_catalog.row_security_active($1::pg_catalog.regclass),
  (select pg_catalog.string_agg(pg_catalog.quote_ident(tgname), ', ') from pg_catalog.pg_trigger
   where tgrelid = $1::pg_catalog.regclass and tgtype & 3 = 3 and tgname > p.proname and tgname !~ '^~?syzygy_')
from col left join (pg_catalog.pg_trigger g join pg_catalog.pg_proc p on p.oid = g.tgfoid)
  on g.tgrelid = $1::pg_catalog.regclass and g.tgname ~ '^syzygy_' and pg_catalog.strpos(p.prosrc, 'NEW.' || $3 || ' :=') > 0
where is_copy)",
      {swap.table, swap.original, swap.copy}));
  if (rows.empty()) {
    return std::unexpected(SqlError{SqlError::Kind::kRefused,
                                    "column " + swap.copy + " of " + swap.table + " does not exist", "42703", 0});
  }
  const Row& row = rows.front();
  SwapState state{.conversion = migration::read_legacy_conversion(row[0]).value_or(swap.original + "::" + row[1]),
                  .type = row[1],
                  .can_truncate = row[2] == "t",
                  .array = row[3] == "t",
                  .rows_hidden = row[4] == "t",
                  .later_triggers = row[5]};
  const migration::Conversion conversion =
      migration::analyze_conversion(migration::Schema(), {}, state.conversion, state.type);
  state.varies = conversion.varies;
  for (const std::string& function : conversion.functions) {
    auto found =
        SYZYGY_TRY(db.query("select 1 from pg_catalog.pg_proc where proname = $1 and provolatile = 'v'", {function}));
    state.varies = state.varies || !found.empty();
  }
  return state;
}

struct Comparison {
  std::string value;  // what the copy should be assigned
  std::string condition;
  std::string caveat = {};
};

Comparison compare_columns(const migration::LegacySwap& swap, const SwapState& state) {
  if (!swap.converts)
    return {swap.original, migration::same_value(swap.copy, swap.original),
            migration::rename_caveat(swap.original, swap.copy)};
  const std::string& expression = state.conversion;
  if (state.varies) {  // only a missing value can be detected
    return {expression, fmt::format("({} IS NOT NULL OR ({}) IS NULL)", swap.copy, expression)};
  }
  Comparison comparison{expression, migration::same_value(swap.copy, "(" + expression + ")::" + state.type)};
  // Without USING, the generated SQL had an explicit cast, which truncates where the original statement fails.
  const auto cast = migration::match_sql(swap.original + ";" + expression, "{column};{column}::{type}");
  const bool only_casts = cast && migration::analyze_statement(migration::Dialect::kPostgres,
                                                               "ALTER TABLE t ALTER c TYPE " + cast->at("type"))
                                      .actions.front()
                                      .is<migration::op::AlterColumnType>();
  if (only_casts && state.can_truncate) {
    comparison.value = swap.original;
    comparison.caveat = fmt::format("If long values are meant to be truncated, first set {} = {} in those rows. ",
                                    swap.original, expression);
    comparison.condition += " AND " + migration::not_truncated(swap.copy, swap.original, state.array);
  }
  return comparison;
}

migration::Validation verification_of(const migration::LegacySwap& swap, const SwapState& state, std::size_t index) {
  const auto [value, condition, caveat] = compare_columns(swap, state);
  const std::string repair =
      swap.converts ? fmt::format("UPDATE {} SET {} = {} WHERE NOT ({});", swap.table, swap.copy, value, condition)
                    : migration::rename_repair(swap.table, swap.original, swap.copy);
  std::string hint = fmt::format(
      "Column {} does not match {} in some rows, and the migration would drop one of the two. No data was lost. "
      "{}Correct any values that the new type rejects, run the following statement, then rerun the command.\n{}",
      swap.copy, swap.original, caveat, repair);
  if (state.rows_hidden) hint += "\nRow-level security hides rows from this role: use a role with BYPASSRLS.";
  if (!state.later_triggers.empty()) {
    hint += "\nThese triggers fire after the one that copies the column: " + state.later_triggers +
            ". If one of them changes the column, first rename it so that it sorts before \"syzygy_\".";
  }
  // Naming the original makes DROP COLUMN remove the constraint even if the conversion does not read that column.
  return {.table = swap.table,
          .name = "syzygy_verify_swap_" + std::to_string(index),
          .check = "(" + condition + " AND pg_catalog.num_nulls(" + swap.original + ") >= 0)",
          .hint = std::move(hint)};
}

}  // namespace

Sql<migration::Validation> swap_verification(Connection& db, const migration::LegacySwap& swap, std::size_t index) {
  const auto state = SYZYGY_TRY(read_swap_state(db, swap));
  return verification_of(swap, state, index);
}

}  // namespace syzygy::db
