// DROP DEFAULT: a column that the migration adds keeps its default while old code inserts rows.
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/schema/types.h"

namespace syzygy::migration::recipes {
namespace {

Replacement drop_default(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const Added* added = context.added_column(action.object, action.part);
  if (added == nullptr) return std::nullopt;
  // The rows that old code inserts need the default: one that split gave the column, or the one that existing rows got.
  const bool bridged = added->column().not_null && !added->column().fills_itself;
  const bool fills_nullable = context.staged && added->column().fills_itself && is_pre(classified);
  const bool hides_another = added->column().default_kind != DefaultKind::kNone &&
                             default_of_domain(context.schema, added->column().type) != DefaultKind::kNone;
  if (!bridged && !fills_nullable && !hides_another) return std::nullopt;
  // While the default remains, it also reaches the rows in which new code omits the column.
  const bool may_be_omitted = hides_another || (!bridged && !context.is_required_later(action.object, action.part) &&
                                                !context.memory.filled.contains(apart_key(action.object, action.part)));
  if (may_be_omitted && !context.unclear) return ask_about_two_defaults(context, action);
  return context.only_in(may_be_omitted ? *context.unclear : Stage::kPostDeploy, action);
}

}  // namespace

const Recipe kDropDefault{.applies = is_table_action<op::DropDefault>, .rewrite = drop_default};

}  // namespace syzygy::migration::recipes
