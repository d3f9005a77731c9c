// DROP COLUMN: new code can omit the column before the deployment, and it is dropped afterwards.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/default_keys.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rewrite/sql/bridge.h"
#include "migration/source/orm_facts.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
namespace {

// Since PostgreSQL 18, DROP NOT NULL on the table leaves one that a partition has also declared itself.
std::string relax_partitions_sql(const std::string& table, const std::string& column) {
  return guarded_block("", fmt::format(R"(  FOR given IN
    SELECT relid FROM pg_partition_tree(to_regclass({0})) JOIN pg_attribute ON attrelid = relid
      WHERE attname = {1} AND attnotnull ORDER BY level
  LOOP
    EXECUTE format('ALTER TABLE %s ALTER COLUMN %I DROP NOT NULL', given.relid, {1});
  END LOOP)",
                                       as_sql_text(table), as_sql_text(column)));
}

// Lets new code omit the column. It must tolerate a missing column or table if the DROP does.
Piece drop_prelude(const Context& context, const Action& action, Piece prelude) {
  if (action.if_exists || context.table_clause.if_exists) {
    prelude.text = "DO $syzygy$\nBEGIN\n  " + prelude.text +
                   ";\nEXCEPTION WHEN undefined_column OR undefined_table THEN\n  NULL;\nEND\n$syzygy$";
    prelude.undo = obstacle_in_block();
  }
  prelude.purpose = column_purpose("relax", "let inserts omit {}", action.object, action.part);
  return prelude;
}

// `sql` drops the NOT NULL of the column in `table`.
Piece drop_not_null_piece(const Context& context, const ObjectName& table, const std::string& column, std::string sql) {
  return auxiliary_piece(Stage::kPreDeploy, 0, std::move(sql),
                         reversal_of(action_on(op::DropNotNull{}, table, column), context.initial));
}

// An INSERT may omit the column as far as the table is concerned, but a partition can have a NOT NULL of its own.
Replacement drop_from_partitions(const Context& context, const Action& action) {
  const KnownColumn* column = context.schema.column(action.object, action.part);
  if (column == nullptr || column->has_default || column->not_null) return std::nullopt;
  Pieces pieces;
  for (const KnownTable* partition : context.directory.partitions_of(action.object)) {
    const KnownColumn* own = partition->column(action.part);
    if (own == nullptr || !own->not_null) continue;
    const std::string sql = "ALTER TABLE " + context.name_of_table(partition->name) + " ALTER COLUMN " +
                            sql_name(action.part) + " DROP NOT NULL";
    pieces.push_back(drop_prelude(context, action, drop_not_null_piece(context, partition->name, action.part, sql)));
  }
  if (pieces.empty()) return std::nullopt;
  auto drop = context.as_written(Stage::kPostDeploy, action);
  if (!drop) return context.not_taken_apart();
  pieces.push_back(std::move(*drop));
  return pieces;
}

// The column existed only for this migration, so no code uses it.
Replacement drop_new_column(const Context& context, const Action& action) {
  auto drop = context.as_written(Stage::kPostDeploy, action);
  if (!drop) return context.not_taken_apart();
  drop->drops = apart_key(action.object, action.part);
  return Pieces{std::move(*drop)};
}

// Whether a trigger computes the column from those that replace it.
bool is_copied_back(const Context& context, const Action& action) {
  return std::ranges::any_of(context.memory.moved | std::views::values,
                             [&](const std::string& value) { return has_any_name(value, {&action.part, 1}, 0); });
}

// A project can overrule a guess from its language, but not what its library is known to do.
bool old_code_rejects_null(const SplitOptions& options, const KnownColumn& column) {
  const OrmFacts facts = facts_of(options.orm);
  const bool is_expected = facts.rejects_null_in(column.type);
  return (is_expected && !facts.is_language) || options.rejects_null.value_or(is_expected);
}

// Old code will read NULL from the required column. That is a question if it would fail then.
Result<void> announce_null(const Context& context, const Action& action, const KnownColumn& column) {
  if (old_code_rejects_null(context.options, column)) {
    const std::string_view library = facts_of(context.options.orm).name;
    return ask_for_default(
        context, action,
        fmt::format("drops {}, which old {}{}code requires in the rows that new code inserts", described(action),
                    library, library.empty() ? "" : " "),
        "Which value should old code find in " + action.part + " in the rows that new code inserts?",
        {default_fix("if old code never loads a row that new code has inserted, store NULL", action, "NULL")});
  }
  const std::string accepted = accepted_defaults(context, action);
  context.note("old code may read NULL from " + described(action) +
               " in the rows that new code inserts. If old code needs a value there, split again with " +
               default_fix("", action).code + (accepted.empty() ? "" : ", and give " + accepted));
  return {};
}

Replacement drop_column(const Context& context, const Action& action, const ClassifiedAction&) {
  if (context.drops_what_was_added_apart(action)) return drop_new_column(context, action);
  const KnownTable* table = context.schema.table(action.object);
  const KnownColumn* column = context.schema.column(action.object, action.part);
  if (context.schema.is_omittable(action.object, action.part).value_or(false))
    return drop_from_partitions(context, action);
  if (table != nullptr) {
    const bool key =
        std::ranges::any_of(table->constraints | std::views::values, [&](const KnownConstraint& constraint) {
          return constraint.kind == ConstraintKind::kPrimaryKey &&
                 std::ranges::find(constraint.columns, action.part) != constraint.columns.end();
        });
    if (key) {
      return context.refuse(
          "drops " + described(action) + ", which is part of the primary key, so new code that omits it cannot insert",
          {model_fix("release another key first (build a unique index CONCURRENTLY, then ADD PRIMARY KEY USING INDEX), "
                     "and drop the column later")});
    }
  }
  auto drop = context.as_written(Stage::kPostDeploy, action);
  if (!drop) return context.not_taken_apart();
  Pieces pieces;
  // The triggers of a move to another table would take a default for a value.
  const bool is_exported = context.memory.exported.contains(apart_key(action.object, action.part));
  const auto given = is_exported ? "NULL" : context.given_default(action);
  if (!given && column != nullptr && !is_copied_back(context, action))
    SYZYGY_TRY(announce_null(context, action, *column));
  if (given && !match_sql(*given, "NULL")) {
    SYZYGY_TRY(check_given_default(context, action, *given));
    pieces.push_back(drop_prelude(context, action, set_default_piece(context, Stage::kPreDeploy, action, *given)));
    if (column != nullptr) pieces.back().down.sql = context.alter_column(action) + " DROP DEFAULT";
  } else {
    pieces.push_back(drop_prelude(
        context, action,
        drop_not_null_piece(context, action.object, action.part, context.alter_column(action) + " DROP NOT NULL")));
    if (context.is_partitioned(action.object)) {
      pieces.push_back(drop_not_null_piece(context, action.object, action.part,
                                           relax_partitions_sql(context.table_of(action), action.part)));
      pieces.back().purpose = pieces.front().purpose;
      pieces.back().acts_as = context.analysis_of(action_on(op::DropNotNull{}, action.object, action.part));
    }
  }
  if (column == nullptr) {
    context.note("the definition of " + described(action) +
                 " is unknown, so split assumes NOT NULL without a default, which would make new code's inserts "
                 "fail (pass --database to check)");
  }
  pieces.push_back(std::move(*drop));
  return pieces;
}

}  // namespace

const Recipe kDropColumn{.applies = is_table_action<op::DropColumn>, .rewrite = drop_column};

}  // namespace syzygy::migration::recipes
