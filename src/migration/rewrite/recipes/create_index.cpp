// CREATE INDEX: built CONCURRENTLY.
#include <utility>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement create_index(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (action.concurrently) return std::nullopt;
  if (classified.recreated) return refuse_recreated(context, action);
  if (context.is_partitioned(action.on)) {
    context.note(
        "an index on a partitioned table cannot be built CONCURRENTLY, so the statement is unchanged "
        "and blocks writes during the build; to avoid that, first build the same index CONCURRENTLY on each partition");
    return std::nullopt;
  }
  const Stage stage =
      constraint_kind(action) == ConstraintKind::kUnique ? stage_of_unique(context, classified) : Stage::kPreDeploy;
  const auto apart = concurrently(context.statement, 0, [&](const std::string& name) {
    return context.schema.exists({ObjectKind::kIndex, action.on.schema, name});
  });
  if (!apart) return context.not_taken_apart();
  Piece index = principal_piece(stage, 0, apart->sql);
  index.kind = StepKind::kCreateIndex;
  return Pieces{std::move(index)};
}

}  // namespace

const Recipe kCreateIndex{.applies = is_action<op::CreateIndex>, .rewrite = create_index};

}  // namespace syzygy::migration::recipes
