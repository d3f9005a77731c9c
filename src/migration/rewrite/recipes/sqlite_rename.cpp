// RENAME in SQLite: refused, because neither a view nor a trigger can serve the other name.
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement rename_in_sqlite(const Context& context, const Action& action, const ClassifiedAction&) {
  if (action.of_rebuild) return std::nullopt;
  const std::string why = ", but old code uses only the old name and new code only the new one. Recipe: ";
  if (action.part.empty()) {
    return context.refuse(
        "SPLIT_REFUSED",
        "renames " + describe(action.object) + " to " + new_name_of(action) + why +
            "keep the name and change only what the code calls it; or, over two releases, create the new table, "
            "forward old code's writes to it with AFTER INSERT, UPDATE and DELETE triggers, copy the rows, and drop "
            "the old table once no old code is running. SQLite has no writable views, so there is no --bridge-renames");
  }
  return context.refuse(
      "SPLIT_REFUSED",
      "renames " + described(action) + " to " + new_name_of(action) + why +
          "keep the name and change only what the code calls it; or (expand, contract) add the new column, "
          "have the code write both and read the new one, and drop the old one in a later release. An SQLite "
          "trigger cannot modify the inserted row, so there is no --bridge-renames");
}

}  // namespace

const Recipe kSqliteRename{.applies = is_table_action<op::Rename>, .rewrite = rename_in_sqlite};

}  // namespace syzygy::migration::recipes
