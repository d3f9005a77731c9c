#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/postgres/conditions.h"

namespace syzygy::migration {
namespace {

// Whether the table ends up accepting a row that `dropped` rejects.
bool accepts_more(const Schema& after, const ObjectName& name, const KnownConstraint& dropped) {
  const KnownTable* table = after.find_table(name);
  if (table == nullptr || after.kind_of(name) != ObjectKind::kTable) return false;
  const auto is_gone = [&](const std::string& column) { return table->whole && table->column(column) == nullptr; };
  if (std::ranges::any_of(dropped.columns, is_gone)) return false;
  if (const KnownColumn* column = table->column(dropped.only_not_null); column != nullptr && column->not_null) {
    return false;
  }
  return std::ranges::none_of(table->constraints, [&](const auto& named) {
    return named.second.kind == ConstraintKind::kCheck && implies(named.second.check, dropped.check);
  });
}

void check_late_check_drop(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropConstraint>() || is_split_helper(action.part)) return;
  const KnownConstraint* dropped = subject.schema.constraint(action.object, action.part);
  if (dropped == nullptr || dropped->kind != ConstraintKind::kCheck || dropped->check.empty()) return;
  report.add({.message = "drops " + part_of(action, "constraint") +
                         " after the deployment: until then, it rejects values that new code may write",
              .holds_after = [table = action.object, check = *dropped](const Schema& after) {
                return accepts_more(after, table, check);
              }});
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
