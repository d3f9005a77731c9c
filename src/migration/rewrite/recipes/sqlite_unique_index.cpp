// CREATE UNIQUE INDEX in SQLite: the author chooses the stage.
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement create_index_in_sqlite(const Context& context, const Action& action, const ClassifiedAction&) {
  if (action.of_rebuild || constraint_kind(action) != ConstraintKind::kUnique) return std::nullopt;
  if (!context.unclear) {
    return context.ask("creates a unique index on " + describe(action.on), "When can it run?",
                       {stage_fix("if old code never writes duplicates", Stage::kPreDeploy),
                        stage_fix("if new code needs no ON CONFLICT on it", Stage::kPostDeploy)});
  }
  return Pieces{principal_piece(*context.unclear)};
}

}  // namespace

const Recipe kSqliteUniqueIndex{.applies = is_action<op::CreateIndex>, .rewrite = create_index_in_sqlite};

}  // namespace syzygy::migration::recipes
