#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_set_not_null(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::SetNotNull>() || action.object.kind != ObjectKind::kTable) return;
  const Action* added = subject.done.find<op::AddColumn>(action.object, action.part);
  if (added != nullptr) {
    const KnownColumn* column = subject.schema.column(action.object, action.part);
    if (column != nullptr && column->has_default) return;  // the default fills what old code omits
  }
  const auto may_fill = [](const Action& one, const Statement&) {
    return !one.is<op::AddColumn, op::SetNotNull, op::CreateIndex, op::AddConstraint, op::Set>();
  };
  const bool is_unfilled = added != nullptr && !added->if_exists && !added->get<op::AddColumn>().fills_itself &&
                           !subject.any_nearby(may_fill);
  report.add({.message = "sets NOT NULL on " + part_of(action) + ", which old code may still leave NULL",
              .safe = "post_deploy: ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " + sql_name(action.part) +
                      " SET NOT NULL;",
              .fails_on_any_row = is_unfilled});
}

}  // namespace

const Rule kSetNotNull{
    .id = "set-not-null",
    .title = "NOT NULL on a column that old code may leave NULL",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.split_flags = ""},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers = "SET NOT NULL before the deployment.",
    .why = "Old code may write NULL to the column or omit it, and those writes fail.",
    .safe = R"sql(-- post_deploy, in steps that do not scan under a lock
ALTER TABLE orders ADD CONSTRAINT orders_note_present CHECK (note IS NOT NULL) NOT VALID;
ALTER TABLE orders VALIDATE CONSTRAINT orders_note_present;
ALTER TABLE orders ALTER COLUMN note SET NOT NULL;
ALTER TABLE orders DROP CONSTRAINT orders_note_present;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ALTER COLUMN note SET NOT NULL)sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN note SET NOT NULL"}, {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ALTER COLUMN number DROP NOT NULL)sql"}},
    .check = check_set_not_null,
};

}  // namespace syzygy::migration
