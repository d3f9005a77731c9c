#include "base/escaping.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_schema(const Action& action, const Subject&, Report& report) {
  if (drops(action, ObjectKind::kDatabase))
    report.add("drops " + describe(action.object) + ", including all its contents");
  if (action.is<op::DropOwned>())
    report.add("drops everything that " + sanitize_line(action.object.name) + " owns in this database");
  if (drops(action, ObjectKind::kSchema)) {
    report.add("drops " + describe(action.object) + " while old code may still use its objects", {},
               When::kBeforeDeployment);
  }
}

}  // namespace

const Rule kDropSchema{
    .id = "drop-schema",
    .aliases = {"ban-drop-database"},
    .title = "A schema, a database or everything that a role owns is dropped",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kMoveLater, .only_before_deployment = true},
    .triggers = "DROP SCHEMA before the deployment; DROP DATABASE and DROP OWNED at any time.",
    .why =
        "All contained objects are lost, for old code and every other client. A migration should not drop a database.",
    .safe = R"sql(-- post_deploy, one object at a time, so that nothing is dropped by accident
DROP TABLE archive.orders_2019;
DROP SCHEMA archive RESTRICT;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
DROP SCHEMA archive CASCADE)sql",
               .breaks = "SELECT id FROM archive.orders_2019"},
              {.sql = R"sql(-- syzygy:no-transaction
-- syzygy:stage post_deploy
DROP DATABASE shop)sql"}},
    .silent = {{.sql = R"sql(-- syzygy:stage post_deploy
DROP SCHEMA archive RESTRICT)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE SCHEMA fresh; DROP SCHEMA fresh)sql"}},
    .check = check_drop_schema,
};

}  // namespace syzygy::migration
