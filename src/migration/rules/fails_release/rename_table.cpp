#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {
namespace {

void check_rename_table(const Action& action, const Subject& subject, Report& report) {
  if (!renames(action, ObjectKind::kTable)) return;
  // Rails renames a table's sequence this way, and looks its name up.
  if (facts_of(subject.orm).reads_catalog && subject.schema.kind_of(action.object) == ObjectKind::kSequence &&
      action.object.name.ends_with("_seq"))
    return;
  // A view or another table replaces it in the same transaction.
  if (is_recreated_later({ObjectKind::kView, action.object.schema, action.object.name}, subject)) return;
  // New code has used a view under the new name until now.
  const ObjectName view{ObjectKind::kView, action.object.schema, new_name_of(action)};
  const Action* dropped = subject.done.find<op::Drop>(view, "");
  if (subject.in_transaction && dropped != nullptr && dropped->object.kind == ObjectKind::kView) return;
  report.add("renames " + describe(action.object) + " to " + new_name_of(action) +
                 ": old code uses only the old name, new code only the new one",
             "in the same transaction: CREATE VIEW " + sql_name(action.object) + " AS SELECT * FROM " +
                 sql_name(new_name_of(action)) + ";");
}

}  // namespace

const Rule kRenameTable{
    .id = "rename-table",
    .aliases = {"RENAME_TABLE", "renaming-table"},
    .title = "A table is renamed",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kKeepBothNames, .split_flags = "--bridge-renames", .changes_model = true},
    .sqlite = true,
    .triggers = "ALTER TABLE ... RENAME TO on a table in use.",
    .why =
        "Neither stage is safe: old code uses only the old name, and new code only the new one. syzygy split "
        "--bridge-renames makes one name a view during the rollout. These fail on the view: TRUNCATE, COPY, ON "
        "CONFLICT ON CONSTRAINT, system columns, MERGE before PostgreSQL 17, and selecting other columns with GROUP BY "
        "the primary key.",
    .safe = R"sql(BEGIN;
ALTER TABLE orders RENAME TO purchases;
CREATE VIEW orders AS SELECT * FROM purchases;  -- automatically updatable
COMMIT;
-- post_deploy, in a later release
DROP VIEW orders;)sql",
    .fires = {{.sql = "ALTER TABLE orders RENAME TO purchases", .breaks = "SELECT id FROM orders"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders RENAME TO purchases;
CREATE VIEW orders AS SELECT * FROM purchases)sql"},
               {.sql = "ALTER INDEX orders_note RENAME TO orders_note_idx"}},
    .check = check_rename_table,
};

}  // namespace syzygy::migration
