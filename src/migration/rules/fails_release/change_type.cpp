#include "migration/rules/common/large_numbers.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/common/type_family.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

void check_change_type(const Action& action, const Subject& subject, Report& report) {
  const auto* const changed = action.as<op::AlterColumnType>();
  if (changed == nullptr || action.object.kind != ObjectKind::kTable) return;
  if (subject.schema.use_of_column(action.object, action.part) == Use::kNew) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  const std::string changes = "changes the type of " + part_of(action);
  if (column == nullptr) {
    return report.add(changes + " to " + changed->type +
                      " from a type that no migration defines, so old code may notice");
  }
  if (type_change(subject.schema, column->type, changed->type).narrows) return;  // narrow-type
  const std::string strings = string_warning(subject.orm, subject.schema, column->type, changed->type);
  const bool is_wider = !changed->converts && is_wider_in_family(subject.schema, column->type, changed->type);
  if (is_wider && (strings.empty() || subject.is_of_release(column->since))) return;
  report.add(changes + " from " + column->type + " to " + changed->type +
             (is_wider ? strings : ", whose values old code may read, compare or compute with differently"));
}

}  // namespace

const Rule kChangeType{
    .id = "change-type",
    .title = "A column gets another kind of type while old code uses it",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does old code work with the new type of {column}?",
               .instead = kUseNewColumn,
               .changes_model = true,
               .if_no = "if old code needs the old type",
               .if_yes = "if old code works with the new type, convert the column while old code still runs"},
    .also_ignored_as = {&kNarrowType},  // stored ignore comments of 0.5.0 name it, for an integer to a float
    .when = When::kBeforeDeployment,
    .despite_stage = true,
    .triggers =
        "ALTER COLUMN ... TYPE before the deployment, with a USING that computes new values or to a type of another "
        "family: integer to numeric or text, json to jsonb. A wider integer, numeric or varchar is not reported, "
        "unless Knex, TypeORM or Drizzle would then return a string.",
    .why =
        "Operators and functions of the old type may be missing or give other results, and drivers return other "
        "values.",
    .safe = R"sql(-- pre_deploy: a new column under a new name suits both releases
ALTER TABLE orders ADD COLUMN amount numeric;
-- post_deploy
ALTER TABLE orders DROP COLUMN quantity;)sql",
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN quantity TYPE numeric",
               .breaks = "SELECT quantity & 1 FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN quantity TYPE bigint"},
               {.sql = "ALTER TABLE orders ALTER COLUMN total TYPE numeric(14,6)"},
               {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE text"}},
    .check = check_change_type,
};

}  // namespace syzygy::migration
