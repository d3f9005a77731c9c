#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_column(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::DropColumn>()) return;
  report.add("drops " + part_of(action) + " while old code still references it",
             "post_deploy: ALTER TABLE " + sql_name(action.object) + " DROP COLUMN " + sql_name(action.part) + ";");
}

}  // namespace

const Rule kDropColumn{
    .id = "drop-column",
    .aliases = {"DROP_COLUMN", "ban-drop-column"},
    .title = "A column is dropped while old code uses it",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kMoveLater},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers = "DROP COLUMN in a migration that runs before the deployment, or whose stage is ambiguous.",
    .why =
        "Old code references the column in its INSERT, UPDATE and SELECT statements (an ORM lists every column), which "
        "fail as soon as it is dropped.",
    .safe = R"sql(-- pre_deploy, if the column is NOT NULL: let new code omit it
ALTER TABLE orders ALTER COLUMN note DROP NOT NULL;
-- post_deploy, once no old code is running
ALTER TABLE orders DROP COLUMN note;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders DROP COLUMN note)sql",
               .breaks = "SELECT id, note FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN note"},
               {.sql = R"sql(-- syzygy:stage post_deploy
ALTER TABLE orders DROP COLUMN note)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE TABLE parcels (id bigint, note text); ALTER TABLE parcels DROP COLUMN note)sql"}},
    .check = check_drop_column,
};

}  // namespace syzygy::migration
