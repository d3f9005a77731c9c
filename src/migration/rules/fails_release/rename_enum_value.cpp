#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_rename_enum_value(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::RenameEnumValue>()) return;
  report.add("renames value " + action.part + " of " + describe(action.object) + " to " + new_name_of(action) +
             ", which old code still writes");
}

}  // namespace

const Rule kRenameEnumValue{
    .id = "rename-enum-value",
    .title = "An enum value is renamed",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = "add the new value with ADD VALUE, and leave the old one unused"},
    .triggers = "ALTER TYPE ... RENAME VALUE.",
    .why = "Old code uses the old value and new code the new one, so one of them fails at any given time.",
    .safe = R"sql(-- pre_deploy: add a second value, which readers treat as equivalent
ALTER TYPE mood ADD VALUE 'fine';
-- then move the rows in batches, and leave the old value unused)sql",
    .fires = {{.sql = "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'",
               .breaks = "INSERT INTO orders (id, number, feeling) VALUES (1001, 1001, 'ok')"}},
    .silent = {{.sql = "ALTER TYPE mood ADD VALUE 'fine'"}},
    .check = check_rename_enum_value,
};

}  // namespace syzygy::migration
