// An UPDATE that fills a column. Run once before the deployment, it would miss what old code writes afterwards.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/stale_fill.h"
#include "migration/sql/edits.h"
#include "migration/sql/own_conditions.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/postgres_parser.h"

namespace syzygy::migration {
namespace {

// The UPDATE, restricted to rows in which all of `columns` are NULL; unchanged if it already is. Nullopt if it is not a
// plain UPDATE.
std::optional<std::string> only_where_null(const std::string& statement, const std::vector<std::string>& columns) {
  const auto tree = parse_postgres(statement);
  if (!tree) return std::nullopt;
  const JsonValue& update = postgres::child(tree->root(), "UpdateStmt");
  if (update.empty() || update.contains("returningClause")) return std::nullopt;
  const JsonValue& relation = postgres::child(update, "relation");
  const std::string table = relation.contains("alias") ? postgres::text(postgres::child(relation, "alias"), "aliasname")
                                                       : postgres::text(relation, "relname");
  std::vector<std::string> missing;
  for (const std::string& column : columns) {
    if (!may_select_complete_rows(statement, postgres::view(relation, "relname"), {column})) continue;
    missing.push_back(sql_name(table) + "." + sql_name(column) + " IS NULL");
  }
  if (missing.empty()) return statement;
  return with_restriction(statement, fmt::format("{}", fmt::join(missing, " AND ")));
}

}  // namespace

// Each assignment is a fill of its own. Those that no trigger or default can keep current remain one statement.
Rewriter::Replacement Rewriter::fill(const Action& action, const ClassifiedAction& classified) {
  if (columns_of(action).empty()) return std::nullopt;
  const std::optional<UpdateText> update = separable_update(current_statement());
  if (!update) return fill_once(action, classified, statement_);
  Pieces pieces;
  std::vector<UpdateText::Assignment> remaining;
  for (const UpdateText::Assignment& assignment : update->assignments) {
    if (derived_.contains({&action, assignment.column})) continue;
    Action alone = action;
    alone.as<op::Update>()->assigned = {assignment.column};
    std::optional<Pieces> own;
    if (may_fill_alone(alone, classified)) own = SYZYGY_TRY(fill_column(alone, *update, assignment));
    if (own) {
      std::ranges::move(*own, std::back_inserter(pieces));
    } else {
      remaining.push_back(assignment);
    }
  }
  if (remaining.empty()) return pieces;
  if (remaining.size() == update->assignments.size()) return fill_once(action, classified, statement_);

  const std::string sql = update->with_only(remaining);
  Action rest = analyze_statement(Dialect::kPostgres, sql).actions.front();
  rest.object = action.object;
  auto once = SYZYGY_TRY(fill_once(rest, classified, sql));
  if (!once) {
    Piece kept = SYZYGY_TRY(as_it_is(classified.classification, sql));
    kept.scans = true;
    once = Pieces{std::move(kept)};
  }
  if (once->front().text.empty()) once->front().text = sql;
  std::ranges::move(pieces, std::back_inserter(*once));
  return once;
}

// `action` has one of the statement's assignments. A CHECK may reject a row in which only that one has been made.
bool Rewriter::may_fill_alone(const Action& action, const ClassifiedAction& classified) const {
  const std::string& column = columns_of(action).front();
  if (columns_of(analysis_->actions.front()).size() == 1) return is_pre(classified);
  if (schema_.use_of_column(action.object, column) != Use::kNew) return false;
  const KnownConstraint* check = schema_.check_on(action.object, column);
  return is_pre(classified) ? check == nullptr || check->columns.size() == 1
                            : !schema_.is_constrained(action.object, column);
}

// `sql` is the current statement, or what remains of it. It is the first piece, whose text is empty if it is unchanged.
Rewriter::Replacement Rewriter::fill_once(const Action& action, const ClassifiedAction& classified,
                                          const std::string& sql) {
  const auto& update = action.get<op::Update>();
  // Even in a file that needs nothing else, old code goes on writing the inputs of a new column.
  const bool needs_upkeep = is_pre(classified) && fills_from_existing_data(action, schema_);
  if (!staged_ && !needs_upkeep) return std::nullopt;
  if (analysis_->actions.size() > 1) {
    if (!is_pre(classified) || options_.unclear == Stage::kPreDeploy) return std::nullopt;
    return refuse("SPLIT_STAGE_NEEDED",
                  "fills column " + update.assigned.front() + " of " + describe(action.object) +
                      " as part of a larger statement, so rows that old code writes later would stay unfilled. "
                      "Write the UPDATE as a statement of its own, or pass --stage pre_deploy to accept that");
  }
  const std::optional<std::string> repeatable = only_where_null(sql, update.assigned);
  const bool restricted = repeatable == sql;
  if (!is_pre(classified)) {
    // Of an existing column, only the NULLs that SET NOT NULL would fail on are known to need filling again.
    const bool required = std::ranges::any_of(
        update.assigned, [&](const std::string& column) { return is_required_later(action.object, column); });
    if (options_.unclear != Stage::kPreDeploy || !required || !restricted) return std::nullopt;
    return before_and_after(action, sql, sql);
  }

  bool null_marks_rows = repeatable.has_value();
  for (const std::string& column : update.assigned) {
    const Added* added = added_column(action.object, column);
    const bool first = filled_.insert_or_assign(apart_key(action.object, column), Stage::kPostDeploy).second;
    null_marks_rows = null_marks_rows && added != nullptr && added->starts_null() && (first || restricted);
  }
  if (assigns_defaults(action, sql)) return std::nullopt;
  return fill_as_staged(action, sql, null_marks_rows ? repeatable : std::nullopt, !needs_upkeep);
}

// The columns' defaults then give old code's rows the same values.
bool Rewriter::assigns_defaults(const Action& action, const std::string& sql) const {
  const auto update = read_update_text(sql);
  const auto is_default = [&](const UpdateText::Assignment& assignment) {
    const Added* added = added_column(action.object, assignment.column);
    return added != nullptr && added->has_default(assignment.value);
  };
  const auto fills_again = [&](const Action& later) {
    return later.is<op::Update>() && names_any(later, columns_of(action));
  };
  return update && update->is_simple && update->condition.empty() &&
         std::ranges::all_of(update->assignments, is_default) && !any_later(action.object, fills_again);
}

Rewriter::Pieces Rewriter::before_and_after(const Action& action, const std::string& sql,
                                            const std::string& repeatable) const {
  Pieces pieces{principal(pre(0, {})), second_pass(action, repeatable)};
  pieces.front().scans = true;
  std::ranges::move(remaining_nulls(action, sql), std::back_inserter(pieces));
  for (Piece& piece : pieces) piece.repeats = piece.stage == Stage::kPostDeploy;
  return pieces;
}

// An UPDATE of the rows in which all of its columns are NULL skips one in which only some are, and SET NOT NULL would
// fail on that.
Rewriter::Pieces Rewriter::remaining_nulls(const Action& action, const std::string& sql) const {
  Pieces pieces;
  const auto update = read_update_text(sql);
  if (!update || update->assignments.size() == 1) return pieces;
  for (const UpdateText::Assignment& assignment : update->assignments) {
    if (!is_required_later(action.object, assignment.column)) continue;
    if (const auto alone = only_where_null(update->with_only({&assignment, 1}), {assignment.column}))
      pieces.push_back(second_pass(action, *alone));
  }
  return pieces;
}

// A post-deploy statement for the few rows that an earlier run has left, which needs no batches.
Piece Rewriter::second_pass(const Action& action, const std::string& sql) const {
  const Analysis analysis = analyze_statement(Dialect::kPostgres, sql);
  const auto* const update = analysis.actions.front().as<op::Update>();
  const bool looks_unbatched =
      update != nullptr && !update->fills_nulls.empty() && !schema_.finds_one(action.object, update->found_by);
  Piece pass = post(
      0,
      (looks_unbatched ? "-- syzygy:ignore unbatched-update because an earlier run has filled most rows\n" : "") + sql);
  pass.scans = true;
  return pass;
}

// Only the author knows which rows the UPDATE is for. `repeatable` is its form for the rows that are still unfilled, if
// those can be told from the ones that new code has written.
Rewriter::Replacement Rewriter::fill_as_staged(const Action& action, const std::string& sql,
                                               const std::optional<std::string>& repeatable, bool constant) {
  const std::string fills = "fills column " + columns_of(action).front() + " of " + describe(action.object);
  // A NULL that new code inserts must stay, unless the column cannot hold one in the end.
  const bool required = std::ranges::all_of(
      columns_of(action), [&](const std::string& column) { return is_required_later(action.object, column); });
  const bool has_own_default = later_default(action.object, columns_of(action).front()).has_value();
  const bool repeats = repeatable && (!constant || (required && !has_own_default));
  if (!options_.unclear && constant) {
    return refuse("SPLIT_STAGE_NEEDED",
                  fills + ", and a row that is inserted without it during the deployment may come from either " +
                      "release. Pass --stage pre_deploy to fill the rows that exist before the deployment" +
                      (repeatable ? ", or --stage post_deploy to fill every row that is NULL afterwards" : ""));
  }
  if (!options_.unclear) {
    return refuse("SPLIT_STAGE_NEEDED",
                  fills +
                      " with an UPDATE that split cannot keep current while old code writes. Pass --stage pre_deploy "
                      "to run it before the deployment" +
                      (repeats ? " and again afterwards for rows that are still NULL" : " only") +
                      " (later changes to its inputs are not copied)" +
                      (repeatable ? ", or --stage post_deploy to run it only afterwards (until then new code finds "
                                    "the column unfilled)"
                                  : "") +
                      ". To miss no write, use a value and a condition that read only the row's existing columns");
  }
  const bool before = options_.unclear == Stage::kPreDeploy;
  if (before && !constant) {
    notes_.push_back(place_ + ": " + fills +
                     " before the deployment, as requested by --stage; if old code then changes the UPDATE's inputs, "
                     "the column keeps its earlier value");
  }
  if (before && repeats) return before_and_after(action, sql, *repeatable);
  if (!before && !repeatable) {
    return refuse("SPLIT_REFUSED",
                  fills +
                      " and would overwrite what new code writes there if it ran after the deployment. Add the column "
                      "without a default and fill it with one UPDATE, or pass --stage pre_deploy");
  }
  for (const std::string& column : columns_of(action)) filled_[apart_key(action.object, column)] = *options_.unclear;
  Pieces pieces{principal(piece(*options_.unclear, 0, before || repeatable == sql ? "" : *repeatable))};
  pieces.back().scans = true;
  pieces.back().needs_marker = true;
  if (!before) std::ranges::move(remaining_nulls(action, sql), std::back_inserter(pieces));
  return pieces;
}

// The original statement gives the new default to none of the rows that old code inserts.
Rewriter::Replacement Rewriter::set_default(const Action& action) {
  if (!staged_ || !begins_with("ALTER")) return std::nullopt;
  const Added* added = added_column(action.object, action.part);
  const auto filled = filled_.find(apart_key(action.object, action.part));
  std::optional<Stage> stage;
  if (filled != filled_.end()) {
    stage = filled->second;
  } else {
    if (added == nullptr || !added->column().fills_itself) {
      notes_.push_back(place_ + ": the new default of " + described(action) + " also applies to what old code inserts");
      return std::nullopt;
    }
    stage = options_.unclear;
  }
  if (!stage) return ask_about_two_defaults(action);
  auto set = as_written(*stage, action);
  if (!set) return not_taken_apart();
  return Pieces{std::move(*set)};
}

std::unexpected<Error> Rewriter::ask_about_two_defaults(const Action& action) const {
  return refuse("SPLIT_STAGE_NEEDED",
                "gives " + described(action) +
                    " one default for existing rows and another for new ones. Pass --stage pre_deploy if rows "
                    "inserted during the deployment count as new, or --stage post_deploy if they count as existing");
}

}  // namespace syzygy::migration
