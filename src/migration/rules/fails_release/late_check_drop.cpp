#include "migration/rules/common/messages.h"
#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_late_check_drop(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropConstraint>() || is_split_helper(action.part)) return;
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    report.add({.message = "drops " + part_of(action, "constraint") +
                           " after the deployment: until then, it rejects values that new code may write",
                .holds_after = [key](const Schema& after) { return rejects_new_values(key, after); }});
  }
}

}  // namespace

const Rule kLateCheckDrop{
    .id = "late-check-drop",
    .title = "A CHECK is still enforced while new code runs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does every row that new code writes to {object} satisfy the old CHECK constraint?",
               .instead = "use an earlier pre_deploy migration to drop the constraint, or to replace the constraint "
                          "with a CHECK that accepts the values of both releases",
               .needs_own_answer = true,
               .if_no = "if new code writes values that the old constraint rejects",
               .if_yes =
                   "if new code's rows satisfy the old constraint, enforce that constraint until after the deployment"},
    .when = When::kAfterDeployment,
    .triggers =
        "A CHECK is dropped after the deployment, usually to be replaced, and no other CHECK is known to be as strict.",
    .why = "New code cannot write the values that only the new CHECK allows until the old one is dropped.",
    .safe =
        "Before the deployment, replace it with a CHECK that accepts the values of both releases. Narrow that one "
        "afterwards.",
    .fires = {{.sql = "-- syzygy:stage post_deploy\nALTER TABLE orders DROP CONSTRAINT orders_total_check",
               .seen = "INSERT INTO orders (id, number, total) VALUES (1001, 1001, -1)"}},
    .silent = {{.sql = "ALTER TABLE orders DROP CONSTRAINT light, ADD CONSTRAINT light CHECK (weight < 4000) NOT VALID",
                .before = "ALTER TABLE orders ADD CONSTRAINT light CHECK (weight < 5000) NOT VALID"}},
    .check = check_late_check_drop,
};

}  // namespace syzygy::migration
