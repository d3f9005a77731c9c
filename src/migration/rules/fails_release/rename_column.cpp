#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_rename_column(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::RenameColumn>() || action.object.kind != ObjectKind::kTable) return;
  // It replaces a dropped column, which drop-column reports.
  if (subject.in_transaction && subject.done.find<op::DropColumn>(action.object, new_name_of(action)) != nullptr) {
    return;
  }
  report.add("renames " + part_of(action) + " to " + new_name_of(action) +
                 ": old code uses only the old name, new code only the new one",
             "add " + sql_name(new_name_of(action)) + ", keep both equal by a trigger, move the code, then drop " +
                 sql_name(action.part) + " (see syzygy split)");
}

}  // namespace

const Rule kRenameColumn{
    .id = "rename-column",
    .aliases = {"RENAME_COLUMN", "renaming-column"},
    .title = "A column is renamed",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kKeepBothNames, .split_flags = "--bridge-renames", .changes_model = true},
    .sqlite = true,
    .triggers = "RENAME COLUMN on a table in use.",
    .why =
        "Neither stage is safe. Before the deployment, the rename breaks old code; after it, new code fails until the "
        "rename has run.",
    .safe = R"sql(-- pre_deploy: both names, kept equal by a trigger (syzygy split writes it)
ALTER TABLE orders ADD COLUMN remark text;
-- post_deploy, in a later release
ALTER TABLE orders DROP COLUMN note;)sql",
    .fires = {{.sql = "ALTER TABLE orders RENAME COLUMN note TO remark", .breaks = "SELECT note FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders RENAME CONSTRAINT orders_total_check TO total_is_positive"},
               {.sql = "CREATE TABLE parcels (a int); ALTER TABLE parcels RENAME COLUMN a TO b"}},
    .check = check_rename_column,
};

}  // namespace syzygy::migration
