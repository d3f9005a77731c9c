// An UPDATE or DELETE of existing columns. A cleanup is one that prepares the rows for a later constraint, and takes
// its stage. New code, which is written for that constraint, may need the clean rows before then.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "base/text.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/rerun_safety.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/fails_release/broad_cleanup.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/own_conditions.h"

namespace syzygy::migration::recipes {
namespace {

// The constraints that a cleanup prepares.
struct PreparedConstraints {
  bool not_null = false;
  bool check = false;
  bool key = false;  // a unique or foreign key, or an exclusion
};

PreparedConstraints prepared_by(const Action& change, std::span<const Analysis> later) {
  const auto cleans = [&](const std::string& column) {
    return std::ranges::count(change.get<op::ChangeRows>().filtered_by, column) > 0 &&
           (change.is<op::Delete>() || names_any(change, {&column, 1}));
  };
  PreparedConstraints prepared;
  for (const Analysis& analysis : later) {
    for (const Action& action : analysis.actions) {
      if (!same_object(action.table(), change.object)) continue;
      if (action.is<op::SetNotNull>() && cleans(action.part)) prepared.not_null = true;
      const auto* const constraint = action.as<op::Constraint>();
      if (constraint == nullptr || constraint->kind == ConstraintKind::kNone) continue;
      if (std::ranges::any_of(constraint->columns, cleans) || std::ranges::any_of(constraint->computed_from, cleans))
        (constraint->kind == ConstraintKind::kCheck ? prepared.check : prepared.key) = true;
    }
  }
  return prepared;
}

// Code can read duplicates and orphans, so it does not need those to be deleted or set to NULL. It may be unable to
// read what NOT NULL or a CHECK rejects, and may look for the values that an UPDATE gives a key.
bool may_new_code_need(const Action& change, const std::optional<UpdateText>& update, PreparedConstraints prepared) {
  const auto clears = [](const UpdateText::Assignment& one) { return to_lower(one.value) == "null"; };
  const bool only_removes = change.is<op::Delete>() || (update && std::ranges::all_of(update->assignments, clears));
  return prepared.not_null || prepared.check || (prepared.key && !only_removes);
}

bool replaces_only_nulls(const Action& change, const std::string& statement, const std::optional<UpdateText>& update) {
  const auto keeps_values = [&](const std::string& column) {
    const auto coalesces = [&](const UpdateText::Assignment& one) {
      return one.column == column && one.wrapper == "coalesce";
    };
    return !may_select_complete_rows(statement, change.object.name, {column}) ||
           (update && std::ranges::any_of(update->assignments, coalesces));
  };
  return !columns_of(change).empty() && std::ranges::all_of(columns_of(change), keeps_values);
}

// An enum value that the migration adds and the statement uses; empty if there is none.
std::string new_enum_value_in(const std::string& statement, std::span<const Analysis> migration) {
  const std::vector<std::string> strings = string_values(Dialect::kPostgres, statement);
  for (const Analysis& analysis : migration) {
    for (const Action& action : analysis.actions) {
      if (action.is<op::AddEnumValue>() && std::ranges::count(strings, action.part) > 0) return action.part;
    }
  }
  return {};
}

// Describes a table or column that an UPDATE reads, that old code may write, and that is dropped later. Empty if there
// is none.
std::string dropped_input_of(const Context& context, const Action& change) {
  const auto* const update = change.as<op::Update>();
  if (update == nullptr) return {};
  for (const ObjectName& table : context.analysis.names) {
    if (table.kind != ObjectKind::kTable || context.schema.use_of(table) != Use::kInUse) continue;
    const bool is_own = same_object(table, change.object);
    if (!is_own && context.any_later(table, [](const Action& later) { return drops(later, ObjectKind::kTable); }))
      return describe(table);
    for (const std::string& column : update->inputs) {
      if (context.added_column(table, column) != nullptr || (is_own && names_any(change, {&column, 1}))) continue;
      if (context.is_dropped_later(table, column)) return "column " + column + " of " + describe(table);
    }
  }
  return {};
}

constexpr const char* kCleanLate =
    "if new code can read rows that violate the constraint, clean them once old code has stopped";

std::string question_about_unclean_rows(const Action& action) {
  return "Can new code read the rows of " + describe(action.object) + " that this statement has not cleaned yet?";
}

// `obstacle` says why it cannot run before the deployment.
std::unexpected<Error> ask_about_cleanup(const Context& context, const Action& action, const std::string& obstacle) {
  return context.ask(
      "cleans rows of " + describe(action.object) + " for a constraint that follows the deployment, and " + obstacle,
      question_about_unclean_rows(action),
      {stage_fix(kCleanLate, Stage::kPostDeploy),
       edit_fix("if new code needs clean rows, clean them in an earlier release")});
}

// Replacing NULLs by a value from the same row gives the same result in batches as in one statement.
std::optional<Piece> clean_in_batches(const Context& context, const Action& action, const UpdateText& update) {
  const auto reads_only_row = [&](const std::string& expression) {
    const Conversion conversion = analyze_conversion(context.schema, action.object, expression, "text");
    return !conversion.has_subquery && conversion.functions.empty();
  };
  const auto is_batchable = [&](const UpdateText::Assignment& one) {
    return context.schema.column(action.object, one.column) != nullptr && reads_only_row(one.value);
  };
  const std::string& name = columns_of(action).front();
  if (!update.is_simple || !std::ranges::all_of(update.assignments, is_batchable) ||
      (!update.condition.empty() && !reads_only_row(update.condition)) ||
      !unsupported_feature(context.schema, {.table = action.object, .table_sql = {}, .column = name}).empty()) {
    return std::nullopt;
  }
  Backfill backfill{context.table_of(action), {}, {}, Filled::kByNobody};
  for (const UpdateText::Assignment& one : update.assignments)
    append_item(backfill.set, ", ", sql_name(one.column) + " = " + one.value);
  for (const std::string& column : update.null_columns)
    append_item(backfill.where, " AND ", sql_name(column) + " IS NULL");
  if (!update.condition.empty()) append_item(backfill.where, " AND ", "(" + update.condition + ")");
  if (backfill.where.empty()) return std::nullopt;
  Piece batches = backfill_piece(context, action, name, backfill, obstacle_in(action));
  batches.stage = Stage::kPostDeploy;
  batches.step = 0;
  batches.acts_as = context.analysis;
  return batches;
}

Piece as_principal(Piece batches) {
  batches.rank = Piece::Rank::kPrincipal;
  return batches;
}

Replacement clean_early(const Context& context, const Action& action, const std::optional<Piece>& batches,
                        bool only_nulls, bool repeats) {
  const std::string value = new_enum_value_in(context.statement, context.migration);
  if (!context.unclear && (!only_nulls || !value.empty())) {
    return context.ask(
        "cleans rows of " + describe(action.object) + " for a constraint that follows the deployment",
        question_about_unclean_rows(action),
        {stage_fix(kCleanLate, Stage::kPostDeploy),
         stage_fix(fmt::format("if new code needs the existing rows cleaned, and old code tolerates {}, clean before "
                               "the deployment {}",
                               value.empty() ? "the change" : "the new enum value " + as_sql_text(value),
                               repeats ? "and again afterwards, which also changes what new code has written"
                                       : "only (a later write of old code can stop the migration)"),
                   Stage::kPreDeploy)});
  }
  Piece early = batches ? as_principal(*batches) : Piece{};
  early.stage = Stage::kPreDeploy;
  early.staging = Piece::Staging::kMarked;
  early.role = Piece::Role::kCleansEarly;
  if (!batches) early.reads = Piece::Reads::kEveryRow;
  Pieces pieces{std::move(early)};
  if (repeats) {
    pieces.push_back(batches.value_or(second_pass(context, action, context.statement)));
    pieces.back().role = Piece::Role::kRepeats;
  }
  if (!context.unclear) {
    context.note(fmt::format(
        "replaces the NULLs in {} of {} before the deployment, so that new code finds none in the rows that exist, "
        "and again afterwards, for those that old or new code writes in between. If old code does not tolerate the new "
        "values, pass --stage {}=post_deploy",
        fmt::join(columns_of(action), ", "), describe(action.object), context.line()));
  }
  return pieces;
}

bool changes_existing_rows(const Context&, const Action& action, const ClassifiedAction& classified) {
  return action.is<op::ChangeRows>() && classified.changes_rows;
}

Replacement change_rows(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const Verdict verdict = classified.classification.verdict;
  if (verdict == Verdict::kPreDeploy) return std::nullopt;
  const bool is_alone = context.analysis.actions.size() == 1 && !context.analysis.is_block;
  const std::optional<UpdateText> update = is_alone ? read_update_text(context.statement) : std::nullopt;
  const bool only_nulls = is_alone && replaces_only_nulls(action, context.statement, update);
  const PreparedConstraints prepared = prepared_by(action, context.later());
  // A stage for the whole file has taken the place of the constraint's.
  if (verdict == Verdict::kAmbiguous && (!context.unclear || !only_nulls || !prepared.not_null)) return std::nullopt;

  const std::optional<Piece> batches = only_nulls && update ? clean_in_batches(context, action, *update) : std::nullopt;
  const bool accepted =
      context.unclear == Stage::kPostDeploy || (context.options.stages.data == Stage::kPostDeploy && !only_nulls);
  // check_cleanups() asks about a broad one.
  const bool is_broad = !why_cleanup_is_broad(action, context.statement, context.migration, context.index).empty();
  if (accepted || is_broad || !may_new_code_need(action, update, prepared))
    return batches ? std::optional(Pieces{as_principal(*batches)}) : std::nullopt;
  if (!is_alone) return ask_about_cleanup(context, action, "as part of a larger statement, it cannot run earlier");
  if (const std::string input = dropped_input_of(context, action); !input.empty() && !context.unclear) {
    return ask_about_cleanup(context, action,
                             "an earlier run would lose what old code then writes to " + input + ", which is dropped");
  }
  const bool repeats = only_nulls || why_not_rerunnable(context.statement, action, update, context.schema).empty();
  return clean_early(context, action, batches, only_nulls, repeats);
}

}  // namespace

const Recipe kCleanRows{.applies = changes_existing_rows, .rewrite = change_rows};

}  // namespace syzygy::migration::recipes
