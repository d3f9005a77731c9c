// recipe.h - a recipe replaces one action on a table in use with pieces that have the same effect safely.
//
// Each file of this folder defines one, and recipes.h lists them. docs/split.md describes them for users. Pure.
#pragma once

#include "migration/rewrite/context.h"
#include "migration/rewrite/piece.h"

namespace syzygy::migration::recipes {

struct Recipe {
  bool (*applies)(const Context& context, const Action& action, const ClassifiedAction& classified);
  // Returns the pieces, each with its kind and its undo; nullopt if the action is safe as it is; or a refusal.
  Replacement (*rewrite)(const Context& context, const Action& action, const ClassifiedAction& classified);
};

// For Recipe::applies.
template <class... Operations>
bool is_action(const Context&, const Action& action, const ClassifiedAction&) {
  return action.is<Operations...>();
}
template <class... Operations>
bool is_table_action(const Context&, const Action& action, const ClassifiedAction&) {
  return action.is<Operations...>() && action.object.kind == ObjectKind::kTable;
}

}  // namespace syzygy::migration::recipes
