#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_new_check(const Action& action, const Subject& subject, Report& report) {
  if (!adds(action, ConstraintKind::kCheck) || action.object.kind != ObjectKind::kTable) return;
  const auto& check = action.get<op::AddConstraint>();
  // Old code omits new columns, so its rows get their defaults or NULL.
  const auto is_kept = [&](const std::string& column) {
    const Action* added = subject.done.find<op::AddColumn>(action.object, column);
    return added != nullptr && (check.null_passes || added->get<op::AddColumn>().fills_itself);
  };
  if (!check.columns.empty() && std::ranges::all_of(check.columns, is_kept)) return;
  report.add("adds a CHECK constraint" + (action.part.empty() ? "" : " " + action.part) + " to " +
             describe(action.object) + ", which old code may violate");
}

}  // namespace

const Rule kNewCheck{
    .id = "new-check",
    .title = "A new CHECK constraint that old code may violate",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does every row that old code writes to {object} satisfy the new constraint?",
               .instead = kCleanAndMoveLater,
               .if_no = kIfOldCodeViolates,
               .if_yes = kIfOldCodeObeys},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers =
        "ADD CONSTRAINT of a CHECK constraint on a table in use, before the deployment, whether NOT VALID or not.",
    .why = "NOT VALID skips only the existing rows. Every row that old code writes afterwards is checked.",
    .safe = R"sql(-- post_deploy: once all running code satisfies it
ALTER TABLE orders ADD CONSTRAINT orders_note_short CHECK (length(note) < 50) NOT VALID;
-- and in a separate transaction
ALTER TABLE orders VALIDATE CONSTRAINT ...;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD CONSTRAINT orders_note_short CHECK (length(note) < 50) NOT VALID)sql",
               .breaks = "UPDATE orders SET note = repeat('x', 60)"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD COLUMN size int;
ALTER TABLE orders ADD CONSTRAINT orders_sized CHECK (size IS NOT NULL) NOT VALID)sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_note_short CHECK (length(note) < 50) NOT VALID"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE TABLE parcels (id bigint); ALTER TABLE parcels ADD CHECK (id > 0))sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD COLUMN size int, ADD CONSTRAINT orders_sized CHECK (size > 0) NOT VALID)sql"}},
    .check = check_new_check,
};

}  // namespace syzygy::migration
