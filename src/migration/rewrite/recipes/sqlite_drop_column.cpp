// DROP COLUMN in SQLite: refused if new code could not omit the column until then, also as part of a rebuild.
#include "migration/rewrite/recipes/recipes.h"

namespace syzygy::migration::recipes {
namespace {

Replacement drop_column_in_sqlite(const Context& context, const Action& action, const ClassifiedAction&) {
  const KnownColumn* known = context.schema.column(action.object, action.part);
  if (known == nullptr || !known->not_null || known->has_default) return std::nullopt;
  return context.refuse(
      "drops " + described(action) +
          ", which is NOT NULL without a default, so new code that omits it cannot insert until it is dropped",
      {edit_fix("in an earlier pre_deploy migration, rebuild the table (CREATE TABLE new, copy, DROP, RENAME) with the "
                "column nullable or with a DEFAULT")});
}

}  // namespace

const Recipe kSqliteDropColumn{.applies = is_action<op::DropColumn>, .rewrite = drop_column_in_sqlite};

}  // namespace syzygy::migration::recipes
