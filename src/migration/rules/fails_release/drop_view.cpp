#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_view(const Action& action, const Subject& subject, Report& report) {
  if (!drops(action, ObjectKind::kView) && !drops(action, ObjectKind::kMaterializedView)) return;
  if (is_recreated_later(action.object, subject) || is_named_here(action.object, subject)) return;
  report.add("drops " + describe(action.object) + " while old code still reads it");
}

}  // namespace

const Rule kDropView{
    .id = "drop-view",
    .title = "A view is dropped while old code reads it",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kMoveLater},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers =
        "DROP VIEW or DROP MATERIALIZED VIEW before the deployment, unless the same transaction recreates the view.",
    .why =
        "Old code still reads the view. A recreated view is safe if it has every column that old code reads; "
        "stage-ambiguous asks you when that cannot be inferred.",
    .safe = R"sql(-- post_deploy, once no old code is running
DROP VIEW customer_names;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
DROP VIEW customer_names)sql",
               .breaks = "SELECT id FROM customer_names"}},
    .silent = {{.sql = "DROP VIEW customer_names"}, {.sql = R"sql(-- syzygy:stage pre_deploy
DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers)sql"}},
    .check = check_drop_view,
};

}  // namespace syzygy::migration
