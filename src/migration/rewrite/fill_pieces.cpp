// An UPDATE that fills a column. Run once before the deployment, it would miss what old code writes afterwards.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/messages.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/lexer.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/postgres_parser.h"

namespace syzygy {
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

bool requires_null(const JsonValue& condition, std::string_view table, std::string_view column) {
  const JsonValue& joined = postgres::child(condition, "BoolExpr");
  if (postgres::view(joined, "boolop") == "AND_EXPR") {
    return std::ranges::any_of(postgres::list(joined, "args"),
                               [&](const JsonValue& part) { return requires_null(part, table, column); });
  }
  const JsonValue& test = postgres::child(condition, "NullTest");
  const std::vector<std::string> name =
      postgres::strings(postgres::list(postgres::child(postgres::child(test, "arg"), "ColumnRef"), "fields"));
  return postgres::view(test, "nulltesttype") == "IS_NULL" && !name.empty() && name.back() == column &&
         (name.size() == 1 || name[name.size() - 2] == table);
}

// The UPDATE, restricted to rows in which all of `columns` are NULL; unchanged if it already is. Nullopt if it is not a
// plain UPDATE.
std::optional<std::string> only_where_null(const std::string& statement, const std::vector<std::string>& columns) {
  const auto tree = parse_postgres(statement);
  if (!tree) return std::nullopt;
  const JsonValue& update = postgres::child(tree->root(), "UpdateStmt");
  if (update.empty() || update.contains("returningList") || update.contains("returningClause")) return std::nullopt;
  const JsonValue& relation = postgres::child(update, "relation");
  const std::string table = relation.contains("alias") ? postgres::text(postgres::child(relation, "alias"), "aliasname")
                                                       : postgres::text(relation, "relname");
  std::vector<std::string> missing;
  for (const std::string& column : columns) {
    if (requires_null(postgres::child(update, "whereClause"), table, column)) continue;
    missing.push_back(sql_name(table) + "." + sql_name(column) + " IS NULL");
  }
  if (missing.empty()) return statement;
  const std::string restriction = fmt::format("{}", fmt::join(missing, " AND "));
  Lexer lexer(Dialect::kPostgres, statement);
  int depth = 0;
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen) ++depth;
    if (token->kind == LexemeKind::kClose) --depth;
    if (depth != 0 || !token->is("WHERE")) continue;
    const std::size_t condition = lexer.next_visible().value_or(*token).offset;
    return statement.substr(0, condition) + restriction + " AND (" + statement.substr(condition) + ")";
  }
  return statement + " WHERE " + restriction;
}

bool names_any(const Action& action, const std::vector<std::string>& columns) {
  const std::vector<std::string> named = action.kind == ActionKind::kUpdate ? action.columns : std::vector{action.part};
  return std::ranges::find_first_of(named, columns) != named.end();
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
  if (!staged_ || action.columns.empty()) return std::nullopt;
  // A cleanup or the project's setting has given it a stage, and it fills no new column.
  if (classified.changes_rows && classified.classification.verdict != Verdict::kAmbiguous) return std::nullopt;
  const std::string fills = "fills column " + action.columns.front() + " of " + describe(action.object);
  if (analysis_->actions.size() > 1) {
    if (!is_pre(classified) || options_.unclear == Stage::kPreDeploy) return std::nullopt;
    return refuse("SPLIT_STAGE_NEEDED",
                  fills +
                      " as part of a larger statement, so rows that old code writes later would stay unfilled. "
                      "Write the UPDATE as a statement of its own, or pass --stage pre_deploy to accept that");
  }
  const std::optional<std::string> repeatable = only_where_null(statement_, action.columns);
  const bool restricted = repeatable == statement_;
  const auto before_and_after = [&] {
    Pieces pieces{principal(pre(0, {})), post(0, repeatable.value_or(""))};
    pieces.front().scans = pieces.back().scans = pieces.back().repeats = true;
    return pieces;
  };
  if (!is_pre(classified)) {
    // Of an existing column, only the NULLs that SET NOT NULL would fail on are known to need filling again.
    const bool required = any_later(action.object, [&](const Action& later) {
      return later.kind == ActionKind::kSetNotNull && names_any(later, action.columns);
    });
    if (options_.unclear != Stage::kPreDeploy || !required || !restricted) return std::nullopt;
    return before_and_after();
  }

  // In a column that starts as NULL, NULL marks the rows that new code has not written.
  bool null_marks_rows = repeatable.has_value();
  for (const std::string& column : action.columns) {
    const Added* added = added_column(action.object, column);
    const bool first = filled_.insert(apart_key(action.object, column)).second;
    null_marks_rows = null_marks_rows && added != nullptr && !added->action.not_null && !added->action.fills_itself &&
                      added->expression.empty() && (first || restricted);
  }
  const bool filled_again = any_later(action.object, [&](const Action& later) {
    return later.kind == ActionKind::kUpdate && names_any(later, action.columns);
  });
  const Added* added = added_column(action.object, action.columns.front());
  const auto value = added != nullptr && !filled_again ? value_for_all_rows(statement_) : std::nullopt;
  // The column's default gives old code's rows the same value.
  if (value && match_sql(*value + ";" + added->expression, "{value};{value}")) return std::nullopt;
  if (value && null_marks_rows) {
    const Conversion conversion = analyze_conversion(schema_, action.object, *value, added->action.type);
    const bool constant = conversion.columns.empty() && !conversion.has_subquery;
    if (constant && (!value->contains('(') || !drops_sequence_or_function(migration_))) {
      const std::string bridging = alter_column(added->action) + " SET DEFAULT " + *value;
      Pieces pieces{pre(0, bridging), principal(pre(1, {})),
                    post(0, alter_column(added->action) + " DROP DEFAULT", bridging)};
      pieces[1].scans = true;
      return pieces;
    }
    if (can_derive(action, conversion)) {
      Treated derived = derive_column(action, *value, conversion);
      if (derived || options_.unclear != Stage::kPostDeploy) return derived;
    }
  }

  if (!options_.unclear) {
    return refuse("SPLIT_STAGE_NEEDED",
                  fills +
                      " with an UPDATE that split cannot keep current while old code writes. Pass --stage pre_deploy "
                      "to run it before the deployment" +
                      (null_marks_rows ? " and again afterwards for rows that are still NULL" : " only") +
                      " (later changes to its inputs are not copied), or --stage post_deploy to run it only "
                      "afterwards (until then new code finds the column unfilled)");
  }
  if (options_.unclear == Stage::kPreDeploy) {
    notes_.push_back(place_ + ": " + fills +
                     " before the deployment, as requested by --stage; if old code then changes the UPDATE's inputs, "
                     "the column keeps its earlier value");
    if (null_marks_rows) return before_and_after();
  }
  if (options_.unclear == Stage::kPostDeploy && !null_marks_rows) {
    return refuse("SPLIT_REFUSED",
                  fills +
                      " and would overwrite what new code writes there if it ran after the deployment. Add the column "
                      "without a default and fill it with one UPDATE, or pass --stage pre_deploy");
  }
  const bool as_written = options_.unclear == Stage::kPreDeploy || restricted;
  Pieces pieces{principal(piece(*options_.unclear, 0, as_written ? "" : repeatable.value_or("")))};
  pieces.back().scans = true;
  pieces.back().needs_marker = true;
  return pieces;
}

// The original statement gives the new default to none of the rows that old code inserts.
Rewriter::Treated Rewriter::set_default(const Action& action) {
  if (!staged_ || !begins_with("ALTER")) return std::nullopt;
  const Added* added = added_column(action.object, action.part);
  std::optional<Stage> stage = Stage::kPostDeploy;  // of a filled column: until then, rows get the UPDATE's value
  if (!filled_.contains(apart_key(action.object, action.part))) {
    if (added == nullptr || !added->action.fills_itself) {
      notes_.push_back(place_ + ": the new default of " + described(action) + " also applies to what old code inserts");
      return std::nullopt;
    }
    stage = options_.unclear;
  }
  if (!stage) {
    return refuse("SPLIT_STAGE_NEEDED",
                  "gives " + described(action) +
                      " one default for existing rows and another for new ones. Pass --stage pre_deploy if rows "
                      "inserted during the deployment count as new, or --stage post_deploy if they count as existing");
  }
  auto set = as_written(*stage, action);
  if (!set) return not_taken_apart();
  return Pieces{std::move(*set)};
}

// A trigger computes the same values as the UPDATE only if the rest of the migration leaves its inputs alone.
bool Rewriter::can_derive(const Action& action, const Conversion& conversion) const {
  const bool input_changes = any_later(action.object, [&](const Action& later) {
    const bool changes = later.kind == ActionKind::kUpdate || later.kind == ActionKind::kRename ||
                         later.kind == ActionKind::kAlterColumnType;
    // Dropping an input is fine: that waits until the trigger is gone.
    return (changes && names_any(later, conversion.columns)) ||
           ((changes || later.kind == ActionKind::kDropColumn) && names_any(later, action.columns));
  });
  const bool input_is_new = std::ranges::any_of(
      conversion.columns, [&](const std::string& column) { return added_column(action.object, column) != nullptr; });
  return conversion.problem.empty() && !input_changes && !input_is_new;
}

// The column follows its expression until new code writes it. A helper column records that for each row: NULL means
// not computed yet, false computed, true written by the application.
Rewriter::Treated Rewriter::derive_column(const Action& action, const std::string& value,
                                          const Conversion& conversion) {
  const std::string& name = action.columns.front();
  const Preconditions preconditions{.recipe = Preconditions::Recipe::kDerive,
                                    .table = action.object,
                                    .table_sql = table_of(action),
                                    .column = name,
                                    .conversion = conversion};
  auto guard = guard_for(preconditions, "fills column " + name + " of " + describe(action.object),
                         "Pass --stage post_deploy to fill the column only after the deployment");
  if (!guard) return std::unexpected(guard.error());

  const std::string column = sql_name(name);
  const std::string helper = made_name({name, "syzygy_written"});
  Bridge bridge = bridge_for(action, name, helper, "boolean");
  bridge.first_trigger = trigger_name('!', action, name);
  bridge.first_event = "UPDATE OF " + column;
  bridge.body = fmt::format(R"(  IF TG_OP = 'UPDATE' AND NEW.{1} IS DISTINCT FROM OLD.{1} THEN
    RETURN NEW;  -- the backfill or the first trigger has handled this row
  ELSIF TG_NARGS > 0 OR (TG_OP = 'INSERT' AND NEW.{1} IS NULL AND NEW.{0} IS DISTINCT FROM NULL) THEN
    NEW.{1} := true;
  ELSIF NEW.{1} IS NOT TRUE THEN
    BEGIN
      NEW.{0} := {2};
      NEW.{1} := false;
    EXCEPTION WHEN OTHERS THEN
      NEW.{0} := NULL;
      NEW.{1} := NULL;
    END;
  END IF;
)",
                            column, bridge.column, over_new_row(value, sql_name(action.object.name)));
  bridge.backfill = bridge.column + " = false, " + column + " = " + value;
  // An UPDATE trigger may change the inputs of a row after the backfill has read them, as it would for the original.
  const bool comparable = update_triggers(schema_, action.object).empty();
  const std::string computed = "(" + value + ")::" + type_sql(added_column(action.object, name)->action.type);
  bridge.condition = bridge.column + " IS NOT NULL" +
                     (comparable ? " AND (" + bridge.column + " OR " + same_value(column, computed) + ")" : "");
  bridge.repair = fmt::format(
      "UPDATE {0} SET {1} = true WHERE {1} IS NULL AND {2} IS NOT NULL; UPDATE {0} SET {3} WHERE NOT ({4});",
      bridge.table, bridge.column, column, bridge.backfill, bridge.condition);
  const Validation verification = bridge.verification();
  const std::string finish =
      guarded_block(drop_guard_sql(preconditions, helper, constraint_name(action, name, "verify")), bridge.remove());
  Pieces pieces = bridge_pieces(action, preconditions, *guard, bridge, verification, finish);
  pieces[kBackfillPiece].acts_as = analysis_of(action);  // later statements may read the filled column
  // After a revert, the values in the column are final.
  pieces.back().down = bridge.install() + ";\nUPDATE " + bridge.table + " SET " + bridge.column + " = true;\n" +
                       verification.add() + ";\n" + verification.validate();
  return pieces;
}

}  // namespace syzygy
