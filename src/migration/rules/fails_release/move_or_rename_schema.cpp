#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_move_or_rename_schema(const Action& action, const Subject& subject, Report& report) {
  if (action.is<op::SetSchema>()) {
    if (action.object.kind == ObjectKind::kExtension) return;
    // A view replaces it.
    if (is_recreated_later({ObjectKind::kView, action.object.schema, action.object.name}, subject)) return;
    report.add("moves " + describe(action.object) + " to schema " + name_after(action).schema +
               ", where old code does not look for it");
  }
  if (renames(action, ObjectKind::kSchema))
    report.add("renames " + describe(action.object) + " to " + new_name_of(action) + ", which old code does not know");
}

}  // namespace

const Rule kMoveOrRenameSchema{
    .id = "move-or-rename-schema",
    .title = "A schema is renamed, or an object moved to another one",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kKeepBothNames},
    .triggers = "ALTER ... SET SCHEMA, ALTER SCHEMA ... RENAME TO.",
    .why =
        "Code finds the object by a qualified name or through its search_path, so it knows only one of the two "
        "locations.",
    .safe = R"sql(ALTER TABLE orders SET SCHEMA archive;
CREATE VIEW orders AS SELECT * FROM archive.orders;  -- in the same transaction)sql",
    .fires = {{.sql = "ALTER TABLE orders SET SCHEMA archive", .breaks = "SELECT id FROM orders"},
              {.sql = "ALTER SCHEMA archive RENAME TO attic", .breaks = "SELECT id FROM archive.orders_2019"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders SET SCHEMA archive;
CREATE VIEW orders AS SELECT * FROM archive.orders)sql"}},
    .check = check_move_or_rename_schema,
};

}  // namespace syzygy::migration
