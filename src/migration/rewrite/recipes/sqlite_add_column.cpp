// ADD COLUMN in SQLite: a NOT NULL column needs a constant default, which then stays.
#include "base/name.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/sql/analysis/sqlite_replay.h"
#include "migration/sql/editing/clause_text.h"

namespace syzygy::migration::recipes {
namespace {

Replacement add_column_in_sqlite(const Context& context, const Action& action, const ClassifiedAction&) {
  if (action.of_rebuild) return std::nullopt;
  const auto& added = action.get<op::AddColumn>();
  const std::string table = sql_name(action.object);
  const std::string column = sql_name(action.part);
  const bool bridging = added.not_null && !added.fills_itself;
  std::string expression;
  if (bridging) {
    const auto given = context.given_default(action);
    if (!given) {
      return ask_for_default(
          context, action,
          "adds " + described(action) +
              " as NOT NULL without a default, which SQLite rejects, and old code inserts rows without it",
          "Which constant should " + action.part +
              " have in the existing rows, and in the rows that old code inserts?");
    }
    expression = *given;
  } else if (added.fills_itself && !added.generated) {
    expression = sqlite_default_in(context.statement);
  } else {
    return std::nullopt;
  }
  if (!is_sqlite_literal(expression)) {
    return context.refuse(
        "adds " + described(action) + " with the default " + ascii_excerpt(expression) +
            ", but SQLite accepts only a constant default when adding a column to a non-empty table",
        {edit_fix("add the column without a default and without NOT NULL, then", "UPDATE " + table + " SET " + column +
                                                                                     " = " + ascii_excerpt(expression) +
                                                                                     " WHERE " + column + " IS NULL;"),
         edit_fix("if rows that old code inserts need the default too, rebuild the table with the default in "
                  "a pre_deploy migration")});
  }
  if (bridging || (context.options.drop_defaults && added.not_null)) {
    context.note("the default " + expression + " of " + described(action) +
                 " is kept, because SQLite can drop a default only by rebuilding the table; to remove it, write "
                 "that rebuild as a separate post_deploy migration");
  }
  if (!bridging) return std::nullopt;
  return Pieces{principal_piece(Stage::kPreDeploy, 0, context.statement + " DEFAULT " + expression)};
}

}  // namespace

const Recipe kSqliteAddColumn{.applies = is_table_action<op::AddColumn>, .rewrite = add_column_in_sqlite};

}  // namespace syzygy::migration::recipes
