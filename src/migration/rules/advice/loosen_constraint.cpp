#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// Knex begins every alter() with DROP NOT NULL, whatever the column was and will be.
void report_dropped_not_null(const Action& action, const Subject& subject, Report& report) {
  const KnownColumn* before = subject.schema.column(action.object, action.part);
  if (before != nullptr && !before->not_null) return;
  const auto stays_optional = [table = action.object, name = action.part](const Schema& after) {
    const KnownColumn* column = after.column(table, name);
    return column == nullptr || !column->not_null;
  };
  report.add({.message = "drops NOT NULL from " + part_of(action) + ": readers may now see NULL",
              .holds_after = stays_optional});
}

void check_loosen_constraint(const Action& action, const Subject& subject, Report& report) {
  if (action.object.kind != ObjectKind::kTable) return;
  if (action.is<op::DropNotNull>()) return report_dropped_not_null(action, subject, report);
  if (!action.is<op::DropConstraint>()) return;
  const KnownConstraint* constraint = subject.schema.constraint(action.object, action.part);
  if (constraint == nullptr ||
      (constraint->kind != ConstraintKind::kCheck && constraint->kind != ConstraintKind::kForeignKey))
    return;
  const KnownColumn* column = subject.schema.column(action.object, constraint->only_not_null);
  if (column != nullptr && column->not_null) return;  // a helper CHECK for SET NOT NULL, no longer needed
  report.add("drops " + part_of(action, "constraint") + ": readers may now see values that it rejected");
}

}  // namespace

const Rule kLoosenConstraint{
    .id = "loosen-constraint",
    .aliases = {"ban-drop-not-null"},
    .title = "A constraint that readers may rely on is removed",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kNote,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .triggers = "DROP NOT NULL, or DROP CONSTRAINT of a CHECK or foreign key, on a table in use.",
    .why =
        "Code may not handle a NULL or a missing parent row that can now appear. This is the first step of many safe "
        "changes, so it is only a note.",
    .safe = "Make sure that both old and new code handle the values that can now be written.",
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN number DROP NOT NULL",
               .seen = "INSERT INTO orders (id) VALUES (1001)"},
              {.sql = "ALTER TABLE orders DROP CONSTRAINT orders_total_check",
               .seen = "INSERT INTO orders (id, number, total) VALUES (1001, 1001, -1)"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN note SET DEFAULT 'x'"},
               {.sql = "ALTER TABLE orders DROP CONSTRAINT present",
                .before = R"sql(ALTER TABLE orders ADD CONSTRAINT present CHECK (note IS NOT NULL);
ALTER TABLE orders ALTER COLUMN note SET NOT NULL)sql"}},
    .check = check_loosen_constraint,
};

}  // namespace syzygy::migration
