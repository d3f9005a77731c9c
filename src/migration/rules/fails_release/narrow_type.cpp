#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

void check_narrow_type(const Action& action, const Subject& subject, Report& report) {
  const auto* const changed = action.as<op::AlterColumnType>();
  if (changed == nullptr) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  if (column == nullptr) {
    const TypeChange to_any = type_change(subject.schema, "", changed->type);
    if (to_any.narrows)
      report.add("changes the type of " + part_of(action) + " to " + changed->type +
                 ", which may not hold every value that old code writes");
    return;
  }
  if (!type_change(subject.schema, column->type, changed->type).narrows) return;
  report.add("changes the type of " + part_of(action) + " from " + column->type + " to " + changed->type +
             ", which cannot hold every value that old code writes");
}

}  // namespace

const Rule kNarrowType{
    .id = "narrow-type",
    .aliases = {"ALTER_COLUMN"},
    .title = "A type is narrowed while old code writes wider values",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does the new type of {column} hold every value that old code writes?",
               .instead = kUseNewColumn,
               .only_before_deployment = true,
               .changes_model = true,
               .if_no = "if old code may write a value that does not fit",
               .if_yes = "if every value of old code fits, narrow the column while old code still runs"},
    .triggers =
        "ALTER COLUMN ... TYPE to a type that does not hold every value of the old one: shorter varchar, smaller "
        "integer, fewer digits, text to anything, or any USING.",
    .why =
        "Existing values that do not fit make the statement fail, or are truncated by USING. Old code keeps writing "
        "such values, and those writes fail.",
    .safe = R"sql(-- pre_deploy: a new column of the new type, filled by a trigger and a backfill in batches
ALTER TABLE orders ADD COLUMN state_short varchar(5);
-- post_deploy, in a later release: swap, and drop the old one)sql",
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(5)",
               .breaks = "UPDATE orders SET state = 'delivered'"},
              {.sql = "ALTER TABLE orders ALTER COLUMN number TYPE integer",
               .breaks = "UPDATE orders SET number = 3000000000 WHERE id = 1"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(40)"},
               {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE text"},
               {.sql = "ALTER TABLE orders ALTER COLUMN total TYPE numeric(14,2)"}},
    .check = check_narrow_type,
};

}  // namespace syzygy::migration
