#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_new_foreign_key(const Action& action, const Subject& subject, Report& report) {
  if (!adds(action, ConstraintKind::kForeignKey) || action.object.kind != ObjectKind::kTable) return;
  if (!columns_of(action).empty() &&
      subject.done.find<op::AddColumn>(action.object, columns_of(action).front()) != nullptr) {
    return;  // old code does not know the column
  }
  report.add("adds a foreign key" + (action.part.empty() ? "" : " " + action.part) + " to " + describe(action.object) +
             ", which old code may violate");
}

}  // namespace

const Rule kNewForeignKey{
    .id = "new-foreign-key",
    .title = "A new foreign key that old code may violate",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does every row that old code writes to {object} satisfy the new constraint?",
               .instead = kCleanAndMoveLater,
               .if_no = kIfOldCodeViolates,
               .if_yes = kIfOldCodeObeys},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers = "ADD CONSTRAINT of a foreign key on a table in use, before the deployment, whether NOT VALID or not.",
    .why = "NOT VALID skips only the existing rows. Every row that old code writes afterwards is checked.",
    .safe = R"sql(-- post_deploy: once all running code satisfies it
ALTER TABLE orders ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES customers NOT VALID;
-- and in a separate transaction
ALTER TABLE orders VALIDATE CONSTRAINT ...;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES customers NOT VALID)sql",
               .breaks = "INSERT INTO orders (id, number, customer_id) VALUES (1001, 1001, 999999)"}},
    .silent = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES "
                       "customers NOT VALID"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD COLUMN origin bigint;
ALTER TABLE orders ADD CONSTRAINT orders_origin FOREIGN KEY (origin) REFERENCES customers NOT VALID)sql"}},
    .check = check_new_foreign_key,
};

}  // namespace syzygy::migration
