#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_table(const Action& action, const Subject& subject, Report& report) {
  if (!drops(action, ObjectKind::kTable)) return;
  // rename-table reports the loss of the name that old code uses.
  if (is_named_here(action.object, subject)) return;
  report.add("drops " + describe(action.object) + " while old code still uses it",
             "post_deploy: DROP TABLE " + sql_name(action.object) + ";");
}

}  // namespace

const Rule kDropTable{
    .id = "drop-table",
    .aliases = {"DROP_TABLE", "ban-drop-table"},
    .title = "A table is dropped while old code uses it",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kMoveLater},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers =
        "DROP TABLE in a migration that runs before the deployment, or whose stage is ambiguous. It does not apply to "
        "DROP TABLE IF EXISTS of a table that no earlier migration or the catalog has, if this migration then creates "
        "it.",
    .why = "Old code still reads and writes the table, and its data is lost.",
    .safe = R"sql(-- post_deploy, once no old code is running
DROP TABLE orders;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
DROP TABLE orders CASCADE)sql",
               .breaks = "SELECT id FROM orders"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
DROP TABLE IF EXISTS orders CASCADE;
CREATE TABLE orders (id bigint, number text))sql",
               .breaks = "SELECT note FROM orders"}},
    .silent = {{.sql = "DROP TABLE orders CASCADE"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE TABLE new_orders (LIKE orders INCLUDING ALL);
ALTER TABLE orders RENAME TO old_orders;
ALTER TABLE new_orders RENAME TO orders;
DROP TABLE old_orders CASCADE)sql"},
               {.sql = R"sql(-- syzygy:stage post_deploy
DROP TABLE orders CASCADE)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE TABLE parcels (id bigint); DROP TABLE parcels)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
DROP TABLE IF EXISTS parcels;
CREATE TABLE parcels (id bigint))sql"}},
    .check = check_drop_table,
};

}  // namespace syzygy::migration
