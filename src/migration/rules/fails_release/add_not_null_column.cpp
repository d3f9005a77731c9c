#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_add_not_null_column(const Action& action, const Subject&, Report& report) {
  const auto* const column = action.as<op::AddColumn>();
  if (column == nullptr || !column->not_null || column->fills_itself) return;
  const std::string table = sql_name(action.object);
  report.add({.message = "adds " + part_of(action) +
                         ", NOT NULL without a default: this fails on a non-empty table and breaks old code's inserts",
              .safe = "pre_deploy:  ALTER TABLE " + table + " ADD COLUMN " + sql_name(action.part) + " " +
                      column->type + " NOT NULL DEFAULT ...;\npost_deploy: ALTER TABLE " + table + " ALTER COLUMN " +
                      sql_name(action.part) + " DROP DEFAULT;",
              .fails_on_any_row = true});
}

}  // namespace

const Rule kAddNotNullColumn{
    .id = "add-not-null-column",
    .aliases = {"NOT_NULL", "adding-required-field", "adding-not-nullable-field"},
    .title = "A NOT NULL column without a default",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.split_flags = ""},
    .sqlite = true,
    .triggers = "ADD COLUMN ... NOT NULL without a DEFAULT, identity or generated value, on a table in use.",
    .why =
        "The statement fails if the table has rows. If it is empty, every INSERT from old code fails afterwards, "
        "because it omits the column.",
    .safe = R"sql(-- pre_deploy: old code's rows get the default
ALTER TABLE orders ADD COLUMN channel text NOT NULL DEFAULT 'web';
-- post_deploy, once all code sets the column
ALTER TABLE orders ALTER COLUMN channel DROP DEFAULT;)sql",
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN channel text NOT NULL", .refused_as = "23502"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN channel text NOT NULL DEFAULT 'web'"},
               {.sql = "ALTER TABLE orders ADD COLUMN channel text"},
               {.sql = "CREATE TABLE parcels (id bigint); ALTER TABLE parcels ADD COLUMN channel text NOT NULL"}},
    .check = check_add_not_null_column,
};

}  // namespace syzygy::migration
