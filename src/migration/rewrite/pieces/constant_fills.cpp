#include "migration/rewrite/pieces/constant_fills.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/join.h"
#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/required_fills.h"
#include "migration/rewrite/schedule/batched_changes.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/types.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
namespace {

// An UPDATE, and the migration around it.
struct FillSite {
  const SplitOptions& options;
  const Schema& schema;
  std::span<const Statement> statements;
  std::span<const Analysis> migration;
  std::size_t index;
  const Action& action;
};

bool accepts_lock(const FillSite& site) {
  return !site.options.batches_constants || accepts_whole_run(site.statements, site.index);
}

// Old code inserts rows between the batches and the next statement, which may expect the value in every row.
bool shares_values(const FillSite& site) {
  const auto uses_values = [](const Action& other) {
    if (other.is<op::AddConstraint>()) return !other.get<op::Constraint>().null_passes;
    return may_read_rows(other) || has_unknown_effects(other) || other.is<op::AlterColumnType>();
  };
  for (std::size_t i = 0; i < site.migration.size(); ++i) {
    if (i == site.index || std::ranges::none_of(site.migration[i].actions, uses_values)) continue;
    const std::string& text = site.statements[i].text;
    if (has_any_name(text, {&site.action.object.name, 1}, 1) && has_any_name(text, columns_of(site.action), 1))
      return true;
  }
  return false;
}

// The condition that holds until a row has the value. Nullopt if there is none, or if the value is not a constant.
std::optional<std::string> lacks_value(const FillSite& site, const UpdateText::Assignment& one, bool is_null) {
  const KnownColumn* column = site.schema.column(site.action.object, one.column);
  if (column == nullptr || column->type.empty() || to_lower(one.value) == "default") return std::nullopt;
  const Conversion value = analyze_conversion(site.schema, site.action.object, one.value, column->type);
  if (!value.columns.empty() || value.has_subquery || !value.functions.empty()) return std::nullopt;
  if (is_null && to_lower(one.value) != "null") return sql_name(one.column) + " IS NULL";
  if (value.varies) return std::nullopt;
  return "NOT (" + same_value(sql_name(one.column), "(" + one.value + ")::" + type_sql(column->type)) + ")";
}

// Without its table. `null_columns` are NULL in every row.
std::optional<Backfill> constant_backfill(const FillSite& site, const UpdateText& update,
                                          std::vector<std::string> null_columns) {
  if (!update.is_simple || !update.condition.empty() || site.migration[site.index].actions.size() > 1)
    return std::nullopt;
  if (!unsupported_feature(site.schema, {.table = site.action.object, .table_sql = {}, .column = {}}).empty())
    return std::nullopt;
  if (accepts_lock(site) || shares_values(site)) return std::nullopt;
  null_columns.insert(null_columns.end(), update.null_columns.begin(), update.null_columns.end());
  Backfill backfill{{}, {}, {}, Filled::kByNobody};
  std::string unfilled;
  for (const UpdateText::Assignment& one : update.assignments) {
    const auto lacks = lacks_value(site, one,
                                   std::ranges::count(null_columns, one.column) > 0 ||
                                       site.options.unreleased.is_null(site.action.object, one.column));
    if (!lacks) return std::nullopt;
    append_item(backfill.set, ", ", sql_name(one.column) + " = " + one.value);
    append_item(unfilled, " OR ", *lacks);
  }
  for (const std::string& column : update.null_columns)
    append_item(backfill.where, " AND ", sql_name(column) + " IS NULL");
  if (backfill.where != unfilled)
    append_item(backfill.where, " AND ", update.assignments.size() > 1 ? "(" + unfilled + ")" : unfilled);
  return backfill;
}

Piece constant_batches(const Context& context, const Action& action, const std::string& column, Backfill backfill) {
  backfill.table = context.table_of(action);
  Piece batches = backfill_piece(context, action, column, std::move(backfill), obstacle_in(action));
  batches.acts_as = context.analysis_of(action);
  return batches;
}

// Adds what the rows need that old code inserts after the backfill, and returns what they get.
std::string cover_later_inserts(const Context& context, const Action& action, const UpdateText::Assignment& one,
                                Pieces& pieces) {
  const Action set_default = action_on(op::SetDefault{}, action.object, one.column);
  const KnownColumn& column = *context.schema.column(action.object, one.column);
  if (column.has_default || default_of_domain(context.schema, column.type) != DefaultKind::kNone)
    return "the column's default";
  if (context.later_default(action.object, one.column)) {  // the original leaves no row NULL
    pieces.insert(pieces.begin(), set_default_piece(context, Stage::kPreDeploy, set_default, one.value));
    return "the column's default";
  }
  if (context.is_required_later(action.object, one.column))
    pieces.push_back(fill_nulls_late(context, action.object, one.column, one.value));
  return "NULL; if new code cannot read that, give the column a default";
}

}  // namespace

bool is_constant_fill(const SplitDraft& draft, std::size_t statement) {
  const auto update = read_update_text(draft.up.statements[statement].text);
  const FillSite site{draft.options, draft.schema, draft.up.statements,
                      draft.effects, statement,    draft.effects[statement].actions.front()};
  return update && constant_backfill(site, *update, {});
}

std::optional<Pieces> fill_constant_in_batches(const Context& context, const Action& action, const std::string& sql) {
  const auto update = read_update_text(sql);
  if (!update) return std::nullopt;
  std::vector<std::string> null_columns;
  for (const UpdateText::Assignment& one : update->assignments) {
    const Added* added = context.added_column(action.object, one.column);
    if (added == nullptr) continue;
    // The batches skip the rows that have the value, for which the UPDATE would fire the triggers.
    if (added->has_default(one.value) && !update_triggers(context.schema, action.object).empty()) return std::nullopt;
    // In a divided migration, that drop would wait for the deployment, and new code would get the default for NULL.
    const auto drops_default = [&](const Action& later) {
      return later.is<op::DropDefault>() && later.part == one.column;
    };
    if (!added->column().not_null && context.any_later(action.object, drops_default)) return std::nullopt;
    if (!added->starts_null()) continue;
    if (context.is_required_later(action.object, one.column)) return std::nullopt;  // see column_fills.h
    if (default_of_domain(context.schema, added->column().type) == DefaultKind::kNone)
      null_columns.push_back(one.column);
  }
  const FillSite site{context.options, context.schema, context.statements, context.migration, context.index, action};
  auto backfill = constant_backfill(site, *update, std::move(null_columns));
  if (!backfill) return std::nullopt;

  Pieces pieces{constant_batches(context, action, columns_of(action).front(), std::move(*backfill))};
  pieces.front().rank = Piece::Rank::kPrincipal;
  for (const UpdateText::Assignment& one : update->assignments) {
    context.memory.filled[apart_key(action.object, one.column)] = Stage::kPreDeploy;
    context.note("fills column " + one.column + " of " + describe(action.object) +
                 " in batches before the deployment. Rows that old code inserts afterwards get " +
                 cover_later_inserts(context, action, one, pieces));
  }
  return pieces;
}

}  // namespace syzygy::migration::recipes
