// An UPDATE that fills a column. Run once before the deployment, it would miss what old code writes afterwards.
#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "migration/rewrite/pieces/both_stages.h"
#include "migration/rewrite/pieces/column_fills.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/constant_fills.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rules/fails_release/stale_fill.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration::recipes {
namespace {

// `action` has one of the statement's assignments. A CHECK may reject a row in which only that one has been made.
bool may_fill_alone(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const std::string& column = columns_of(action).front();
  if (columns_of(context.analysis.actions.front()).size() == 1) return is_pre(classified);
  if (context.schema.use_of_column(action.object, column) != Use::kNew) return false;
  const KnownConstraint* check = context.schema.check_on(action.object, column);
  return is_pre(classified) ? check == nullptr || check->columns.size() == 1
                            : !context.schema.is_constrained(action.object, column);
}

// The columns' defaults then give old code's rows the same values.
bool assigns_defaults(const Context& context, const Action& action, const std::string& sql) {
  const auto update = read_update_text(sql);
  const auto is_default = [&](const UpdateText::Assignment& assignment) {
    const Added* added = context.added_column(action.object, assignment.column);
    return added != nullptr && added->has_default(assignment.value);
  };
  const auto fills_again = [&](const Action& later) {
    return later.is<op::Update>() && names_any(later, columns_of(action));
  };
  return update && update->is_simple && update->condition.empty() &&
         std::ranges::all_of(update->assignments, is_default) && !context.any_later(action.object, fills_again);
}

// An UPDATE of the rows in which all of its columns are NULL skips one in which only some are, and SET NOT NULL would
// fail on that.
Pieces remaining_nulls(const Context& context, const Action& action, const std::string& sql) {
  Pieces pieces;
  const auto update = read_update_text(sql);
  if (!update || update->assignments.size() == 1) return pieces;
  for (const UpdateText::Assignment& assignment : update->assignments) {
    if (!context.is_required_later(action.object, assignment.column)) continue;
    if (const auto alone = only_where_null(update->with_only({&assignment, 1}), {assignment.column}))
      pieces.push_back(second_pass(context, action, *alone));
  }
  return pieces;
}

Pieces before_and_after(const Context& context, const Action& action, const std::string& sql,
                        const std::string& repeatable) {
  Pieces pieces{principal_piece(Stage::kPreDeploy), second_pass(context, action, repeatable)};
  pieces.front().reads = Piece::Reads::kEveryRow;
  std::ranges::move(remaining_nulls(context, action, sql), std::back_inserter(pieces));
  for (Piece& piece : pieces | std::views::drop(1)) piece.role = Piece::Role::kRepeats;
  return pieces;
}

// `repeats`: with --stage pre_deploy, the UPDATE would run again after the deployment.
std::unexpected<Error> ask_about_fill(const Context& context, const std::string& fills, bool constant, bool repeatable,
                                      bool repeats) {
  const auto ask = [&](std::string problem, std::string question, std::vector<Fix> fixes) {
    return context.refuse({.reason = "SPLIT_STAGE_NEEDED",
                           .problem = std::move(problem),
                           .question = std::move(question),
                           .fixes = std::move(fixes),
                           .states_late_effects = true});
  };
  if (constant) {
    std::vector fixes{
        stage_fix("if only the rows that exist before the deployment need the value, fill those rows now, and leave "
                  "later rows unfilled",
                  Stage::kPreDeploy)};
    if (repeatable)
      fixes.push_back(
          stage_fix("if every row that is NULL afterwards needs the value, fill the NULLs once old code has stopped, "
                    "which also overwrites the NULLs that new code has written",
                    Stage::kPostDeploy));
    return ask(fills + ", but during the deployment either release may insert a row without it",
               "Should the rows that are inserted during the deployment get this value too?", std::move(fixes));
  }
  std::vector fixes{stage_fix(
      std::string("if new code needs the values at once, and they may miss their inputs' later changes, fill ") +
          (repeats ? "before the deployment, and fill NULLs again afterwards, which also overwrites the NULLs that "
                     "new code has written"
                   : "only once, before the deployment"),
      Stage::kPreDeploy)};
  if (repeatable)
    fixes.push_back(
        stage_fix("if new code works with the unfilled column, fill its NULLs once old code has stopped, which also "
                  "overwrites the NULLs that new code has written",
                  Stage::kPostDeploy));
  // A value from another table cannot be rewritten in that way.
  if (references_of(Dialect::kPostgres, context.statement).read.empty()) {
    fixes.insert(fixes.begin(), edit_fix("if the value must stay current, rewrite the UPDATE to read only the row's "
                                         "existing columns, so that a trigger can compute the value"));
  } else {
    fixes = with_both_stages(context, std::move(fixes));
  }
  const bool is_recount = fixes.front().code == "--stage both";
  return ask(fills + " with an UPDATE that split cannot keep current",
             is_recount ? "Must the count be exact once the deployment has finished?"
                        : "Does new code need these values from its first request?",
             std::move(fixes));
}

// Only the author knows which rows the UPDATE is for. `repeatable` is its form for the rows that are still unfilled, if
// those can be told from the ones that new code has written.
Replacement fill_as_staged(const Context& context, const Action& action, const std::string& sql,
                           const std::optional<std::string>& repeatable, bool constant) {
  const std::string fills = "fills column " + columns_of(action).front() + " of " + describe(action.object);
  // A NULL that new code inserts must stay, unless the column cannot hold one in the end.
  const bool required = std::ranges::all_of(
      columns_of(action), [&](const std::string& column) { return context.is_required_later(action.object, column); });
  const bool has_own_default = context.later_default(action.object, columns_of(action).front()).has_value();
  const bool repeats = repeatable && (!constant || (required && !has_own_default));
  if (!context.unclear) return ask_about_fill(context, fills, constant, repeatable.has_value(), repeats);
  const bool before = context.unclear == Stage::kPreDeploy;
  if (before && !constant) {
    context.note(fills +
                 " before the deployment, as requested by --stage; if old code then changes the UPDATE's inputs, "
                 "the column keeps its earlier value");
  }
  // SET NOT NULL then repeats both UPDATEs, in the order that gives the same values.
  const bool is_corrected = required && context.any_later(action.object, [&](const Action& later) {
    return later.is<op::Update>() && names_any(later, columns_of(action)) &&
           later.get<op::Update>().fills_nulls.empty();
  });
  if (before && repeats && !is_corrected) return before_and_after(context, action, sql, *repeatable);
  if (!before && !repeatable) {
    return context.refuse(
        fills + " and would overwrite what new code writes there if it ran after the deployment",
        {edit_fix("add the column without a default, and fill the column with one UPDATE"),
         stage_fix("if the values may miss later changes of their inputs, fill only once, before the deployment",
                   Stage::kPreDeploy)});
  }
  for (const std::string& column : columns_of(action))
    context.memory.filled[apart_key(action.object, column)] = *context.unclear;
  Pieces pieces{principal_piece(*context.unclear, 0, before || repeatable == sql ? "" : *repeatable)};
  pieces.back().reads = Piece::Reads::kEveryRow;
  pieces.back().staging = Piece::Staging::kMarked;
  if (!before) std::ranges::move(remaining_nulls(context, action, sql), std::back_inserter(pieces));
  return pieces;
}

// `sql` is the current statement, or what remains of it. It is the first piece, whose text is empty if it is unchanged.
Replacement fill_once(const Context& context, const Action& action, const ClassifiedAction& classified,
                      const std::string& sql) {
  const auto& update = action.get<op::Update>();
  if (is_pre(classified) && context.unclear != Stage::kPostDeploy) {
    if (auto batches = fill_constant_in_batches(context, action, sql)) return batches;
  }
  // Even in a file that needs nothing else, old code goes on writing the inputs of a new column.
  const bool needs_upkeep = is_pre(classified) && fills_from_existing_data(action, context.schema);
  if (!context.staged && !needs_upkeep) return std::nullopt;
  if (context.analysis.actions.size() > 1) {
    if (!is_pre(classified) || context.unclear == Stage::kPreDeploy) return std::nullopt;
    return context.ask(
        "fills column " + update.assigned.front() + " of " + describe(action.object) +
            " as part of a larger statement, so rows that old code writes later would stay unfilled",
        "May " + update.assigned.front() + " stay unfilled in the rows that old code writes after this statement?",
        {edit_fix("if old code's rows need the value too, and that depends only on its own row, write the UPDATE as a "
                  "statement of its own, which split can keep current"),
         stage_fix("if old code's later rows may stay unfilled, run the statement once, before the deployment",
                   Stage::kPreDeploy)});
  }
  const std::optional<std::string> repeatable = only_where_null(sql, update.assigned);
  const bool restricted = repeatable == sql;
  if (!is_pre(classified)) {
    // Of an existing column, only the NULLs that SET NOT NULL would fail on are known to need filling again.
    const bool required = std::ranges::any_of(
        update.assigned, [&](const std::string& column) { return context.is_required_later(action.object, column); });
    if (context.unclear != Stage::kPreDeploy || !required || !restricted) return std::nullopt;
    return before_and_after(context, action, sql, sql);
  }

  bool null_marks_rows = repeatable.has_value();
  for (const std::string& column : update.assigned) {
    const Added* added = context.added_column(action.object, column);
    const bool first =
        context.memory.filled.insert_or_assign(apart_key(action.object, column), Stage::kPostDeploy).second;
    null_marks_rows = null_marks_rows && added != nullptr && added->starts_null() && (first || restricted);
  }
  if (assigns_defaults(context, action, sql)) return std::nullopt;
  return fill_as_staged(context, action, sql, null_marks_rows ? repeatable : std::nullopt, !needs_upkeep);
}

// Each assignment is a fill of its own. Those that no trigger or default can keep current remain one statement.
Replacement fill_columns(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (columns_of(action).empty()) return std::nullopt;
  const std::optional<UpdateText> update = separable_update(context, context.index);
  if (!update) return fill_once(context, action, classified, context.statement);
  Pieces pieces;
  std::vector<UpdateText::Assignment> remaining;
  for (const UpdateText::Assignment& assignment : update->assignments) {
    if (context.memory.derived.contains({&action, assignment.column})) continue;
    Action alone = action;
    alone.as<op::Update>()->assigned = {assignment.column};
    std::optional<Pieces> own;
    if (may_fill_alone(context, alone, classified)) own = SYZYGY_TRY(fill_column(context, alone, *update, assignment));
    if (own) {
      std::ranges::move(*own, std::back_inserter(pieces));
    } else {
      remaining.push_back(assignment);
    }
  }
  if (remaining.empty()) return pieces;
  if (remaining.size() == update->assignments.size()) return fill_once(context, action, classified, context.statement);

  const std::string sql = update->with_only(remaining);
  Action rest = analyze_statement(Dialect::kPostgres, sql).actions.front();
  rest.object = action.object;
  auto once = SYZYGY_TRY(fill_once(context, rest, classified, sql));
  if (!once) {
    Piece kept = SYZYGY_TRY(context.as_classified(classified.classification, sql));
    kept.reads = Piece::Reads::kEveryRow;
    once = Pieces{std::move(kept)};
  }
  if (once->front().text.empty()) once->front().text = sql;
  std::ranges::move(pieces, std::back_inserter(*once));
  return once;
}

}  // namespace

const Recipe kFillColumns{.applies = is_action<op::Update>, .rewrite = fill_columns};

}  // namespace syzygy::migration::recipes
