// CREATE INDEX: built CONCURRENTLY, or partition by partition.
#include <utility>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

// PostgreSQL has no CONCURRENTLY here. Outside a transaction, the applier builds the index on each partition first.
Replacement create_partitioned_index(const Context& context, const Action& action, Stage stage) {
  if (action.only) return std::nullopt;
  if (!context.begins_with("CREATE")) return context.not_taken_apart();
  Piece index = principal_piece(stage, 0, context.no_transaction ? "" : context.statement);
  index.kind = StepKind::kCreateIndex;
  context.note(
      "syzygy migrate builds the index CONCURRENTLY on each partition before it runs this statement; another tool, or "
      "an earlier version, blocks writes during the build");
  return Pieces{std::move(index)};
}

Replacement create_index(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (action.concurrently) return std::nullopt;
  if (classified.recreated) return refuse_recreated(context, action);
  const Stage stage =
      constraint_kind(action) == ConstraintKind::kUnique ? stage_of_unique(context, classified) : Stage::kPreDeploy;
  if (context.is_partitioned(action.on)) return create_partitioned_index(context, action, stage);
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
