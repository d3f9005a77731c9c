#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// Knex drops the default first, and then NOT NULL.
bool becomes_nullable_at_once(const Action& drop, const Subject& subject) {
  const auto is_of_column = [&](const Action& other) {
    return other.part == drop.part && same_object(other.object, drop.object);
  };
  const auto loosens = [&](const Action& other, const Statement&) {
    return other.is<op::DropNotNull>() && is_of_column(other);
  };
  const auto requires_again = [&](const Action& other, const Statement&) {
    return other.is<op::SetNotNull>() && is_of_column(other);
  };
  return subject.in_transaction && !subject.as_written && subject.any_nearby(loosens) &&
         !subject.any_nearby(requires_again);
}

void check_drop_default(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropDefault>() || action.object.kind != ObjectKind::kTable) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  if (column != nullptr && !column->not_null) return;
  if (becomes_nullable_at_once(action, subject)) return;
  if (column != nullptr && column->default_since != 0 && subject.schema.is_this_migration(column->default_since))
    return;
  if (subject.done.find<op::AddColumn>(action.object, action.part) != nullptr) return;  // default-dropped-at-once
  report.add("drops the default of " + part_of(action) + ", which old code relies on",
             "post_deploy: ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " + sql_name(action.part) +
                 " DROP DEFAULT;");
}

}  // namespace

const Rule kDropDefault{
    .id = "drop-default",
    .title = "A default that old code relies on is dropped",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kMoveLater},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers =
        "DROP DEFAULT, SET DEFAULT NULL, DROP IDENTITY or DROP EXPRESSION before the deployment, on a column that is "
        "not known to be nullable.",
    .why = "Old code omits the column from its INSERT statements, which then fail.",
    .safe = R"sql(-- post_deploy, once all code sets the column
ALTER TABLE orders ALTER COLUMN state DROP DEFAULT;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ALTER COLUMN state DROP DEFAULT)sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state DROP DEFAULT"}, {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ALTER COLUMN note DROP DEFAULT)sql"}},
    .check = check_drop_default,
};

}  // namespace syzygy::migration
