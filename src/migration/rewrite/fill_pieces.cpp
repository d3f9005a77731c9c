// An UPDATE that fills a column. Run once before the deployment, it would miss what old code writes afterwards.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/effects/effects.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/messages.h"
#include "migration/rules/stale_fill.h"
#include "migration/sql/edits.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/own_conditions.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/postgres_parser.h"

namespace syzygy::migration {
namespace {

// The value that an UPDATE assigns to its only column, if it assigns it to every row in which that column is NULL.
std::optional<std::string> value_for_all_rows(std::string_view statement) {
  const auto update = match_sql(statement, "UPDATE {table} SET {column} = {rest}");
  if (!update) return std::nullopt;
  // An alias, ONLY or a subscript would each add a word.
  const auto is_name = [](const std::string& text) { return is_expression(text) && !text.contains('['); };
  if (!is_name(update->at("table")) || !is_name(update->at("column"))) return std::nullopt;
  for (const char* pattern : {"UPDATE {table} SET {column} = {value} WHERE {column} IS NULL",
                              "UPDATE {table} SET {column} = {value} WHERE {table}.{column} IS NULL",
                              "UPDATE {table} SET {column} = {value}"}) {
    const auto found = match_sql(statement, pattern);
    if (found && is_expression(found->at("value"))) return found->at("value");
  }
  return std::nullopt;
}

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

// Whether the rows that exist get the default without a backfill.
bool has_plain_default(const Action& added) {
  return added.get<op::AddColumn>().fills_itself && !at_least(effects(added, Dialect::kPostgres)).rewrites();
}

// A default that uses the sequence or function would prevent its drop.
bool drops_sequence_or_function(std::span<const Analysis> migration) {
  return std::ranges::any_of(migration, [](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [](const Action& action) {
      return drops(action, ObjectKind::kSequence) || drops(action, ObjectKind::kFunction);
    });
  });
}

}  // namespace

Rewriter::Treated Rewriter::fill(const Action& action, const ClassifiedAction& classified) {
  const auto& update = action.get<op::Update>();
  // Even in a file that needs nothing else, old code goes on writing the inputs of a new column.
  const bool needs_upkeep = is_pre(classified) && fills_from_existing_data(action, schema_);
  if ((!staged_ && !needs_upkeep) || update.assigned.empty()) return std::nullopt;
  // A cleanup or the project's setting has given it a stage, and it fills no new column.
  if (classified.changes_rows && classified.classification.verdict != Verdict::kAmbiguous) {
    return classified.classification.verdict == Verdict::kPostDeploy ? clean_in_batches(action) : std::nullopt;
  }
  const std::string fills = "fills column " + update.assigned.front() + " of " + describe(action.object);
  if (analysis_->actions.size() > 1) {
    if (!is_pre(classified) || options_.unclear == Stage::kPreDeploy) return std::nullopt;
    return refuse("SPLIT_STAGE_NEEDED",
                  fills +
                      " as part of a larger statement, so rows that old code writes later would stay unfilled. "
                      "Write the UPDATE as a statement of its own, or pass --stage pre_deploy to accept that");
  }
  const std::optional<std::string> repeatable = only_where_null(statement_, update.assigned);
  const bool restricted = repeatable == statement_;
  if (!is_pre(classified)) {
    // Of an existing column, only the NULLs that SET NOT NULL would fail on are known to need filling again.
    const bool required = std::ranges::any_of(
        update.assigned, [&](const std::string& column) { return is_required_later(action.object, column); });
    if (options_.unclear != Stage::kPreDeploy || !required || !restricted) return std::nullopt;
    return before_and_after(statement_);
  }

  // In a column that starts as NULL, NULL marks the rows that new code has not written.
  bool null_marks_rows = repeatable.has_value();
  bool filled_before = false;
  for (const std::string& column : update.assigned) {
    const Added* added = added_column(action.object, column);
    const bool first = filled_.insert_or_assign(apart_key(action.object, column), Stage::kPostDeploy).second;
    filled_before = filled_before || !first;
    null_marks_rows = null_marks_rows && added != nullptr && !added->column().not_null &&
                      !added->column().fills_itself && added->expression.empty() && (first || restricted);
  }
  const bool filled_again = any_later(
      action.object, [&](const Action& later) { return later.is<op::Update>() && names_any(later, update.assigned); });
  const Added* added = added_column(action.object, update.assigned.front());
  const auto value = added != nullptr && !filled_again ? value_for_all_rows(statement_) : std::nullopt;
  // The column's default gives old code's rows the same value.
  if (value && match_sql(*value + ";" + added->expression, "{value};{value}")) return std::nullopt;
  if (value) {
    const Conversion conversion = analyze_conversion(schema_, action.object, *value, added->column().type);
    const bool constant = conversion.columns.empty() && !conversion.has_subquery;
    if (auto pieces = constant && null_marks_rows ? fill_with_constant(action, *value) : std::nullopt) return pieces;
    const bool replaces_default = !filled_before && !restricted && has_plain_default(added->action) &&
                                  !added->expression.empty() && !schema_.is_constrained_domain(added->column().type);
    if (!constant && (null_marks_rows || replaces_default) && can_derive(action, conversion)) {
      Treated derived = derive_column(action, *value, conversion);
      if (derived || options_.unclear != Stage::kPostDeploy) return derived;
    }
  }
  return fill_as_staged(action, null_marks_rows ? repeatable : std::nullopt, !needs_upkeep);
}

// Replacing NULLs by a value from the same row gives the same result in batches as in one statement.
std::optional<std::vector<Piece>> Rewriter::clean_in_batches(const Action& action) {
  const std::string& name = columns_of(action).front();
  const auto value = value_for_all_rows(statement_);
  const KnownColumn* known = schema_.column(action.object, name);
  if (!value || known == nullptr || action.get<op::Update>().fills_nulls != name || analysis_->actions.size() > 1)
    return std::nullopt;
  const Conversion conversion = analyze_conversion(schema_, action.object, *value, known->type);
  if (conversion.varies || conversion.has_subquery || !conversion.functions.empty()) return std::nullopt;
  if (!unsupported_feature(schema_, {.table = action.object, .table_sql = {}, .column = name}).empty())
    return std::nullopt;
  const std::string column = sql_name(name);
  Piece update =
      backfill_piece(action, name, {table_of(action), column + " = " + *value, column + " IS NULL", Filled::kByNobody});
  update.stage = Stage::kPostDeploy;
  update.step = 0;
  update.acts_as = *analysis_;
  return Pieces{principal(std::move(update))};
}

std::vector<Piece> Rewriter::before_and_after(const std::string& repeatable) {
  Pieces pieces{principal(pre(0, {})), post(0, repeatable)};
  pieces.front().scans = pieces.back().scans = pieces.back().repeats = true;
  return pieces;
}

// A default gives the value to the rows that old code inserts. It also reaches those of new code, so it is right only
// if new code gets the same default anyway, or cannot omit the column. Nullopt otherwise.
std::optional<std::vector<Piece>> Rewriter::fill_with_constant(const Action& action, const std::string& value) {
  const std::string& name = columns_of(action).front();
  const std::optional<std::string> final_default = later_default(action.object, name);
  const bool is_final = final_default && match_sql(value + ";" + *final_default, "{value};{value}");
  if (final_default ? !is_final : !is_required_later(action.object, name)) return std::nullopt;
  if (value.contains('(') && drops_sequence_or_function(migration_)) return std::nullopt;

  const std::string alter = alter_column(added_column(action.object, name)->action);
  const std::string bridging = alter + " SET DEFAULT " + value;
  Piece update = pre(1, {});
  update.scans = true;
  if (unsupported_feature(schema_, {.table = action.object, .table_sql = {}, .column = name}).empty()) {
    const std::string column = sql_name(name);
    update = backfill_piece(action, name,
                            {table_of(action), column + " = " + value, column + " IS NULL", Filled::kByNobody});
    update.acts_as = analysis_of(action);
  }
  Pieces pieces{pre(0, bridging), principal(std::move(update))};
  if (is_final) {
    filled_[apart_key(action.object, name)] = Stage::kPreDeploy;
  } else {
    pieces.push_back(post(0, alter + " DROP DEFAULT", bridging));
  }
  return pieces;
}

// Only the author knows which rows the UPDATE is for. `repeatable` is its form for the rows that are still unfilled, if
// those can be told from the ones that new code has written.
Rewriter::Treated Rewriter::fill_as_staged(const Action& action, const std::optional<std::string>& repeatable,
                                           bool constant) {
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
                                  : ", or assign one expression over the row's own columns to all rows"));
  }
  const bool before = options_.unclear == Stage::kPreDeploy;
  if (before && !constant) {
    notes_.push_back(place_ + ": " + fills +
                     " before the deployment, as requested by --stage; if old code then changes the UPDATE's inputs, "
                     "the column keeps its earlier value");
  }
  if (before && repeats) return before_and_after(*repeatable);
  if (!before && !repeatable) {
    return refuse("SPLIT_REFUSED",
                  fills +
                      " and would overwrite what new code writes there if it ran after the deployment. Add the column "
                      "without a default and fill it with one UPDATE, or pass --stage pre_deploy");
  }
  for (const std::string& column : columns_of(action)) filled_[apart_key(action.object, column)] = *options_.unclear;
  Pieces pieces{principal(piece(*options_.unclear, 0, before || repeatable == statement_ ? "" : *repeatable))};
  pieces.back().scans = true;
  pieces.back().needs_marker = true;
  return pieces;
}

// The original statement gives the new default to none of the rows that old code inserts.
Rewriter::Treated Rewriter::set_default(const Action& action) {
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
