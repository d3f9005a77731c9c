// SET DEFAULT: on a column that the migration adds, its stage decides which default the rows of old code get.
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

// The original statement gives the new default to none of the rows that old code inserts.
Replacement set_default(const Context& context, const Action& action, const ClassifiedAction&) {
  if (!context.staged || !context.begins_with("ALTER")) return std::nullopt;
  const Added* added = context.added_column(action.object, action.part);
  const auto filled = context.memory.filled.find(apart_key(action.object, action.part));
  std::optional<Stage> stage;
  if (filled != context.memory.filled.end()) {
    stage = filled->second;
  } else {
    if (added == nullptr || !added->column().fills_itself) {
      context.note("the new default of " + described(action) + " also applies to what old code inserts");
      return std::nullopt;
    }
    stage = context.unclear;
  }
  if (!stage) return ask_about_two_defaults(context, action);
  return context.only_in(*stage, action);
}

}  // namespace

const Recipe kSetDefault{.applies = is_action<op::SetDefault>, .rewrite = set_default};

}  // namespace syzygy::migration::recipes
