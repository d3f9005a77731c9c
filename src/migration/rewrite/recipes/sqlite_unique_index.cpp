// CREATE UNIQUE INDEX in SQLite: the author chooses the stage.
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement create_index_in_sqlite(const Context& context, const Action& action, const ClassifiedAction&) {
  if (action.of_rebuild || constraint_kind(action) != ConstraintKind::kUnique) return std::nullopt;
  if (!context.unclear) {
    return context.ask(
        "creates a unique index on " + describe(action.on),
        "Should the index reject duplicates already while old code runs?",
        {stage_fix("if old code never writes duplicates, create the index before the deployment", Stage::kPreDeploy),
         stage_fix("if new code needs no ON CONFLICT on the key, create the index once old code has stopped",
                   Stage::kPostDeploy)});
  }
  return Pieces{principal_piece(*context.unclear)};
}

}  // namespace

const Recipe kSqliteUniqueIndex{.applies = is_action<op::CreateIndex>, .rewrite = create_index_in_sqlite};

}  // namespace syzygy::migration::recipes
