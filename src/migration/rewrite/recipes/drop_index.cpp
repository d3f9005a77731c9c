// DROP INDEX: dropped CONCURRENTLY, after the deployment.
#include <utility>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

bool drops_index(const Context&, const Action& action, const ClassifiedAction&) {
  return action.is<op::Drop>() && action.object.kind == ObjectKind::kIndex;
}

Replacement drop_index(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (action.concurrently || action.cascade) return std::nullopt;
  if (classified.recreated) return refuse_recreated(context, action);
  if (const KnownIndex* index = context.schema.index(action.object);
      index != nullptr && context.is_partitioned(index->table)) {
    context.note(
        "an index on a partitioned table cannot be dropped CONCURRENTLY, so the statement is unchanged; "
        "it locks the table briefly, and no action is needed");
    return std::nullopt;
  }
  const auto apart = concurrently(context.statement, action.position);
  if (!apart) return context.not_taken_apart();
  Piece drop = principal_piece(Stage::kPostDeploy, 0, apart->sql);
  drop.kind = StepKind::kDropIndex;
  drop.text_in_transaction = std::string("DROP INDEX ") + (action.if_exists ? "IF EXISTS " : "") +
                             context.name_beside(action, action.object.name);
  return Pieces{std::move(drop)};
}

}  // namespace

const Recipe kDropIndex{.applies = drops_index, .rewrite = drop_index};

}  // namespace syzygy::migration::recipes
