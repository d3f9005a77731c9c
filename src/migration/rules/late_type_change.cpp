#include "migration/rules/messages.h"
#include "migration/rules/rules.h"
#include "migration/rules/type_family.h"

namespace syzygy {
namespace {

void check_late_type_change(const Action& action, const Subject& subject, Report& report) {
  if (action.kind != ActionKind::kAlterColumnType || action.object.kind != ObjectKind::kTable) return;
  if (subject.schema.use_of_column(action.object, action.part) == Use::kNew) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  if (column != nullptr && !action.converts && is_wider_in_family(subject.schema, action.type, column->type)) return;
  report.add("changes the type of " + part_of(action) + (column != nullptr ? " from " + column->type : "") + " to " +
             action.type + " after the deployment: until then, new code reads and writes the old type" +
             (action.converts ? ", and USING converts what it has written" : ""));
}

}  // namespace

const Rule kLateTypeChange{
    .id = "late-type-change",
    .title = "New code runs before its column has the new type",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .when = When::kAfterDeployment,
    .triggers =
        "ALTER COLUMN ... TYPE after the deployment, unless it only narrows the type within its family, without a "
        "USING that computes new values.",
    .why =
        "Until the migration runs, the old type rejects or rounds the values of new code and lacks the operators of "
        "the new type. USING then converts those values as if old code had written them.",
    .safe = R"sql(-- pre_deploy: a new column under a new name suits both releases
ALTER TABLE orders ADD COLUMN rate numeric(8,6);
-- post_deploy
ALTER TABLE orders DROP COLUMN weight;)sql",
    .fires =
        {{.sql = "ALTER TABLE orders ALTER COLUMN weight TYPE numeric(8,6)",
          .seen =
              "WITH w AS (UPDATE orders SET weight = 0.004 WHERE id = 1 RETURNING weight) SELECT 1 / weight FROM w"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(10)"},
               {.sql = "ALTER TABLE orders ALTER COLUMN number TYPE integer"},
               {.sql = "ALTER TABLE orders ALTER COLUMN weight TYPE numeric(14,6)"}},
    .check = check_late_type_change,
};

}  // namespace syzygy
