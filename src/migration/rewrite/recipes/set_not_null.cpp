// SET NOT NULL: after the deployment, and without a scan under its lock.
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/pieces/required_fills.h"
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement set_not_null(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (classified.classification.verdict == Verdict::kNeutral) {  // it is already NOT NULL for old code
    const KnownColumn* column = context.schema.column(action.object, action.part);
    if (column != nullptr && column->not_null) return std::nullopt;
    return context.refuse(
        "sets NOT NULL on " + described(action) + " again, which scans the table while blocking reads and writes",
        {edit_fix("remove both DROP NOT NULL and SET NOT NULL; changing the type or default needs neither")});
  }
  if (context.schema.is_proved_not_null(action.object, action.part)) return std::nullopt;
  if (context.memory.proved_not_null.contains(apart_key(action.object, action.part))) {
    return context.only_in(Stage::kPostDeploy, action);
  }
  if (context.table_clause.only && context.is_partitioned(action.object)) return std::nullopt;  // it reads no partition
  if (!context.begins_with("ALTER")) return context.not_taken_apart();
  Pieces pieces = SYZYGY_TRY(finish_fills(context, action));
  append_not_null(context, pieces, action);
  return pieces;
}

}  // namespace

const Recipe kSetNotNull{.applies = is_table_action<op::SetNotNull>, .rewrite = set_not_null};

}  // namespace syzygy::migration::recipes
