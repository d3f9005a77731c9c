// RENAME in SQLite: refused, because neither a view nor a trigger can serve the other name.
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement rename_in_sqlite(const Context& context, const Action& action, const ClassifiedAction&) {
  if (action.of_rebuild) return std::nullopt;
  const std::string why =
      ", but old code uses only the old name and new code only the new one, and SQLite cannot bridge that";
  if (action.part.empty()) {
    return context.refuse(
        "renames " + describe(action.object) + " to " + new_name_of(action) + why,
        {keep_name_fix(), edit_fix("create the new table, forward old code's writes there with triggers, copy the "
                                   "rows, and drop the old table in a later release")});
  }
  return context.refuse("renames " + described(action) + " to " + new_name_of(action) + why,
                        {keep_name_fix(), model_fix("add the new column, have the code write both and read the new "
                                                    "one, and drop the old one in a later release")});
}

}  // namespace

const Recipe kSqliteRename{.applies = is_table_action<op::Rename>, .rewrite = rename_in_sqlite};

}  // namespace syzygy::migration::recipes
