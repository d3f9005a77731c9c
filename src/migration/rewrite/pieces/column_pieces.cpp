#include "migration/rewrite/pieces/column_pieces.h"

#include "base/name.h"
#include "migration/rewrite/reversal.h"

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

Result<void> check_given_default(const Context& context, const Action& action, const std::string& given) {
  if (is_expression(given)) return {};
  return context.refuse(
      "SPLIT_REFUSED",
      "the default \"" + ascii_excerpt(given) + "\" for " + described(action) +
          " is not an SQL expression; put a string in single quotes, and the whole argument in double quotes");
}

std::unexpected<Error> ask_about_two_defaults(const Context& context, const Action& action) {
  return context.refuse(
      "SPLIT_STAGE_NEEDED",
      "gives " + described(action) +
          " one default for existing rows and another for new ones. Pass --stage pre_deploy if rows "
          "inserted during the deployment count as new, or --stage post_deploy if they count as existing");
}

}  // namespace syzygy::migration::recipes
