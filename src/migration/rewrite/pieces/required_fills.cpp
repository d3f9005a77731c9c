#include "migration/rewrite/pieces/required_fills.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/schema/replay.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/postgres/conditions.h"

namespace syzygy::migration::recipes {
namespace {

Action update_of_column(const ObjectName& table, const std::string& column) {
  op::Update update;
  update.assigned = update.inputs = {column};
  return action_on(std::move(update), table, "");
}

void note_repeated_fill(const Context& context, const ObjectName& table, const std::string& column) {
  context.note("column " + column + " of " + describe(table) +
               " becomes NOT NULL, so its fill is repeated after the deployment, and replaces every NULL, including "
               "those that new code has written");
}

std::vector<EarlyFill> early_fills_of(const Context& context, const Action& required) {
  const Added* added = context.added_column(required.object, required.part);
  if (added != nullptr && !starts_null(added->action)) return {};
  EarlyFills fills = context.options.unreleased.fills;
  for (std::size_t i = 0; i < context.index; ++i) {
    fills.follow(context.migration[i]);
    const Action& update = context.migration[i].actions.front();
    if (context.memory.unfinished.contains(i) && names_any(update, {&required.part, 1}))
      fills.add({update.object, required.part, context.statements[i].text, 0, added != nullptr}, update,
                context.schema);
  }
  fills.follow(context.analysis);
  return fills.of(required.object, required.part);
}

// The statement without its other assignments, and without its tests that those columns are NULL, which the repeat of
// an earlier SET NOT NULL would make false.
std::string for_its_column(const EarlyFill& fill) {
  std::optional<UpdateText> update = read_update_text(fill.statement);
  if (!update || update->assignments.size() == 1) return fill.statement;
  if (update->is_simple && update->condition.empty()) update->tail.clear();
  const auto assignment = std::ranges::find(update->assignments, fill.column, &UpdateText::Assignment::column);
  return update->with_only({&*assignment, 1});
}

// The value, if the fill gives it to every NULL and can do so page by page.
std::optional<std::string> value_from_own_row(const Context& context, const EarlyFill& fill) {
  const std::optional<UpdateText> update = read_update_text(for_its_column(fill));
  if (!update || !update->is_simple || !update->condition.empty()) return std::nullopt;
  if (!unsupported_feature(context.schema, {.table = fill.table, .table_sql = {}, .column = {}}).empty())
    return std::nullopt;
  const std::string& value = update->assignments.front().value;
  const Conversion conversion = analyze_conversion(context.schema, fill.table, value, "text");
  return conversion.has_subquery || !conversion.functions.empty() ? std::nullopt : std::optional(value);
}

// Among repeats, the first to reach a row decides. An UPDATE that overwrote the earlier ones must therefore precede
// them.
Pieces repeats_of(const Context& context, const std::vector<EarlyFill>& fills) {
  Pieces repeats;
  for (const EarlyFill& fill : fills) {
    const std::string sql = for_its_column(fill);
    const std::optional<std::string> restricted = only_where_null(sql, {fill.column});
    if (!restricted) continue;
    const std::optional<UpdateText> update = read_update_text(sql);
    const bool keeps_values = restricted == sql || (update && update->assignments.front().wrapper == "coalesce");
    Piece repeat = second_pass(context, update_of_column(fill.table, fill.column), *restricted);
    repeat.role = Piece::Role::kRepeats;
    repeats.insert(keeps_values ? repeats.end() : repeats.begin(), std::move(repeat));
  }
  return repeats;
}

std::unexpected<Error> ask_about_lost_fill(const Context& context, const Action& required) {
  return context.ask(
      "expects a value in " + described(required) +
          ", but the column's fill cannot run again after the deployment, so the rows that old code inserts stay NULL",
      "Does old code insert rows into " + describe(required.object) + "?",
      {edit_fix("if old code inserts rows, compute the final value in one UPDATE, and put the ADD COLUMN, that UPDATE "
                "and the SET NOT NULL into one migration, above any drop"),
       stage_fix("if old code inserts no rows, run this statement without filling the column again",
                 Stage::kPostDeploy)});
}

bool rejects_null_in(const Action& action, const std::string& column) {
  if (action.is<op::SetNotNull>()) return action.part == column;
  const auto* const added = action.as<op::AddConstraint>();
  return added != nullptr && added->kind == ConstraintKind::kCheck && keeps_null_out(added->check, column);
}

// The columns in which the action would take a row that is not filled yet for one that has no value.
std::vector<std::string> columns_needing_values(const Context& context, const Action& action) {
  const auto* const change = action.as<op::ChangeRows>();
  std::vector<std::string> columns(columns_of(action).begin(), columns_of(action).end());
  if (action.is<op::Delete>()) columns = change->filtered_by;
  std::erase_if(columns, [&](const std::string& column) {
    if (change == nullptr) return !rejects_null_in(action, column);
    return early_fills_of(context, action_on(op::SetNotNull{}, action.object, column)).empty() ||
           !becomes_required(context, action.object, column, context.options.later);
  });
  return columns;
}

}  // namespace

Piece fill_nulls_late(const Context& context, const ObjectName& table, const std::string& column,
                      const std::string& value) {
  Action update = update_of_column(table, column);
  for (const std::string& input : analyze_conversion(context.schema, table, value, "text").columns)
    update.as<op::Update>()->inputs.push_back(input);
  const std::string name = sql_name(column);
  Piece again = backfill_piece(context, update, column,
                               {context.table_of(update), name + " = " + value, name + " IS NULL", Filled::kByNobody},
                               obstacle_in(update));
  again.acts_as = context.analysis_of(update);
  again.stage = Stage::kPostDeploy;
  again.step = 0;
  again.role = Piece::Role::kRepeats;
  note_repeated_fill(context, table, column);
  return again;
}

void note_unfinished_fill(const Context& context, const Pieces& pieces) {
  const bool is_update = context.analysis.actions.size() == 1 && !context.analysis.is_block &&
                         context.analysis.actions.front().is<op::Update>();
  if (is_update && pieces.size() == 1 && pieces.front().stage == Stage::kPreDeploy && !pieces.front().outside())
    context.memory.unfinished.insert(context.index);
}

Result<Pieces> finish_fills(const Context& context, const Action& required) {
  const std::vector<EarlyFill> fills = early_fills_of(context, required);
  if (fills.empty()) return Pieces{};
  if (!context.memory.finished.insert(apart_key(required.object, required.part)).second) return Pieces{};
  if (!std::ranges::all_of(fills, &EarlyFill::can_repeat)) {
    const KnownColumn* column = context.schema.column(required.object, required.part);
    const bool stays_null = fills.front().is_only_source && column != nullptr && !column->has_default;
    if (stays_null && context.options.writes_steps && context.unclear != Stage::kPostDeploy)
      return ask_about_lost_fill(context, required);
    return Pieces{};
  }
  // The steps are out of date once one of those migrations changes.
  context.memory.released_with = std::max(context.memory.released_with, fills.front().distance);
  if (const auto value = fills.size() == 1 ? value_from_own_row(context, fills.front()) : std::nullopt)
    return Pieces{fill_nulls_late(context, required.object, required.part, *value)};
  note_repeated_fill(context, required.object, required.part);
  return repeats_of(context, fills);
}

Result<void> finish_fills_before(const Context& context, Pieces& pieces) {
  const Action& action = context.analysis.actions.front();
  const auto is_late = [](const Piece& piece) { return piece.stage == Stage::kPostDeploy; };
  if (!context.options.writes_steps || std::ranges::none_of(pieces, is_late)) return {};
  for (const std::string& column : columns_needing_values(context, action)) {
    Pieces repeats = SYZYGY_TRY(finish_fills(context, action_on(op::SetNotNull{}, action.object, column)));
    if (repeats.empty()) continue;
    for (Piece& piece : pieces | std::views::filter(is_late)) ++piece.step;
    for (Piece& repeat : repeats) repeat.command = pieces.front().command;
    pieces.insert(std::ranges::find_if(pieces, is_late), repeats.begin(), repeats.end());
  }
  return {};
}

bool becomes_required(const Context& context, const ObjectName& table, const std::string& column,
                      std::span<const Migration> later) {
  const auto requires_it = [&](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [&](const Action& action) {
      return same_object(action.object, table) && rejects_null_in(action, column);
    });
  };
  const auto has_requirement = [&](const Migration& next) {
    const auto statements = statements_of(Dialect::kPostgres, next.up);
    return statements &&
           std::ranges::any_of(analyses_of(Dialect::kPostgres, *statements, context.schema, next.schema), requires_it);
  };
  return std::ranges::any_of(context.later(), requires_it) || std::ranges::any_of(later, has_requirement);
}

}  // namespace syzygy::migration::recipes
