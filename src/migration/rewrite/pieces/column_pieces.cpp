#include "migration/rewrite/pieces/column_pieces.h"

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/rewrite/pieces/default_keys.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rewrite/sql/conversion.h"
#include "migration/sql/editing/edits.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/uses/own_conditions.h"

namespace syzygy::migration::recipes {

Piece set_default_piece(const Context& context, Stage stage, const Action& column, const std::string& value) {
  return auxiliary_piece(stage, 0, context.alter_column(column) + " SET DEFAULT " + value,
                         reversal_of(action_on(op::SetDefault{}, column.object, column.part), context.initial));
}

Piece drop_default_piece(const Context& context, const Action& column, const std::string& value) {
  return auxiliary_piece(Stage::kPostDeploy, 0, context.alter_column(column) + " DROP DEFAULT",
                         obstacle_in(action_on(op::DropDefault{}, column.object, column.part)),
                         context.alter_column(column) + " SET DEFAULT " + value);
}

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
  return with_restriction(statement, join_text(missing, " AND "));
}

Piece second_pass(const Context& context, const Action& action, const std::string& sql) {
  const Analysis analysis = analyze_statement(Dialect::kPostgres, sql);
  const auto* const update = analysis.actions.front().as<op::Update>();
  const bool looks_unbatched =
      update != nullptr && !update->fills_nulls.empty() && !context.schema.finds_one(action.object, update->found_by);
  const char* ignore =
      looks_unbatched ? "-- syzygy:ignore unbatched-update because an earlier run has filled most rows\n" : "";
  Piece pass = auxiliary_piece(Stage::kPostDeploy, 0, ignore + sql, obstacle_in(action));
  pass.reads = Piece::Reads::kEveryRow;
  return pass;
}

Fix default_fix(std::string words, const Action& column, std::string_view value) {
  return split_fix(std::move(words), "--default " + for_shell(default_assignment(column.part, value)));
}

std::unexpected<Error> ask_for_default(const Context& context, const Action& column, std::string problem,
                                       std::string question, std::vector<Fix> other_fixes) {
  std::string value = accepted_defaults(context, column);
  if (value.empty()) value = "that value in SQL, such as 0 or, quoted for the shell, \"'none'\"";
  other_fixes.insert(other_fixes.begin(), default_fix("to store a value in the rows that have none for " + column.part +
                                                          ", replace EXPRESSION with " + value,
                                                      column));
  return context.refuse({"SPLIT_DEFAULT_NEEDED",
                         std::move(problem),
                         std::move(question),
                         std::move(other_fixes),
                         {{"table", column.object.name}, {"column", column.part}}});
}

Result<void> check_given_default(const Context& context, const Action& action, const std::string& given) {
  const std::string the_default = "the default \"" + ascii_excerpt(given) + "\" for " + described(action);
  const Fix quoted = default_fix("put a string in single quotes, and the whole argument in double quotes", action);
  if (!is_expression(given)) return context.refuse(the_default + " is not an SQL expression", {quoted});
  if (context.options.dialect != Dialect::kPostgres) return {};
  const Conversion value = analyze_conversion(context.schema, action.object, given, "text");
  if (!value.has_subquery && value.columns.empty()) return check_default_against_keys(context, action, given);
  const std::string reads = value.has_subquery ? " has a subquery" : " names column " + value.columns.front();
  return context.refuse(
      the_default + reads + ", which PostgreSQL does not allow in a default",
      {quoted, edit_fix("to compute the value, add the column as nullable, fill the column with an UPDATE, and "
                        "SET NOT NULL")});
}

std::unexpected<Error> ask_about_two_defaults(const Context& context, const Action& action) {
  return context.ask(
      "gives " + described(action) + " one default for existing rows and another for new ones",
      "Which default should " + action.part + " get in the rows that either release inserts during the deployment?",
      {stage_fix(
           "if rows inserted during the deployment count as new rows, set the final default before the deployment",
           Stage::kPreDeploy),
       stage_fix("if rows inserted during the deployment count as existing rows, keep the first default until old code "
                 "has stopped",
                 Stage::kPostDeploy)});
}

}  // namespace syzygy::migration::recipes
