#include "migration/rules/common/messages.h"
#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

constexpr const char* kMayFailUntilThen = ": new code's writes may fail until this migration has run";

void check_constraint(const LeavingKey& key, const std::string& column, Report& report) {
  report.add({.message = "column " + column + " of " + describe(key.table) + " is dropped, but CHECK constraint " +
                         key.constraint.name + " uses it" + kMayFailUntilThen,
              .safe = "drop the CHECK in an earlier migration with -- syzygy:stage pre_deploy: ALTER TABLE " +
                      sql_name(key.table) + " DROP CONSTRAINT " + sql_name(key.constraint.name) + ";",
              .holds_after = [=](const Schema& after) { return rejects_rows_without(key, column, after); }});
}

void check_domain(const Action& drop, const Schema& schema, Report& report) {
  const KnownColumn* column = schema.column(drop.object, drop.part);
  if (column == nullptr || column->has_default || default_of_domain(schema, column->type) != DefaultKind::kNone ||
      !schema.may_reject_null(column->type))
    return;
  report.add(
      {.message = "drops " + part_of(drop) + ", whose domain " + column->type + " may reject NULL" + kMayFailUntilThen,
       .safe = "give the column a default in an earlier migration: ALTER TABLE " + sql_name(drop.object) +
               " ALTER COLUMN " + sql_name(drop.part) + " SET DEFAULT ...;",
       // If another column takes the name, new code never lacks it.
       .holds_after = [table = drop.object, name = drop.part](const Schema& after) {
         return after.find_table(table) != nullptr && after.column(table, name) == nullptr;
       }});
}

void check_drop_checked_column(const Action& action, const Subject& subject, Report& report) {
  const Schema& schema = subject.schema;
  if (!action.is<op::DropColumn, op::DropConstraint>() || action.object.kind != ObjectKind::kTable) return;
  if (action.is<op::DropColumn>()) {
    if (schema.use_of_column(action.object, action.part) == Use::kNew) return;
    check_domain(action, schema, report);
  }
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    const KnownConstraint& check = key.constraint;
    if (check.kind != ConstraintKind::kCheck || is_split_helper(check.name) || schema.is_this_migration(check.since))
      continue;
    // A CHECK that is dropped by name is enforced until now, if one of its columns follows it.
    for (const std::string& column : check.columns) {
      if (key.is_named ? schema.column(key.table, column) != nullptr : column == action.part)
        check_constraint(key, column, report);
    }
  }
}

}  // namespace

const Rule kDropCheckedColumn{
    .id = "drop-checked-column",
    .title = "A column is dropped that a CHECK or a domain requires",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does the CHECK constraint accept the rows that new code inserts without {column}?",
               .needs_own_answer = true,
               .if_no = "if the constraint would reject new code's rows",
               .if_yes =
                   "if the constraint accepts new code's rows, enforce the constraint until the column is dropped"},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "DROP COLUMN after the deployment, if the column has no default and its CHECK or domain may reject NULL, if a "
        "CHECK rejects its default or may reject a new one, or if a CHECK compares it with a column that remains.",
    .why = "New code omits the column, but the constraint is enforced until this migration has run.",
    .safe = R"sql(-- pre_deploy, in a separate migration
ALTER TABLE orders DROP CONSTRAINT numbered;
-- post_deploy
ALTER TABLE orders DROP COLUMN number;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN number",
               .before =
                   "ALTER TABLE orders ALTER number DROP NOT NULL, ADD CONSTRAINT numbered CHECK (number IS NOT NULL)",
               .seen = "INSERT INTO orders (id) VALUES (1001)"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN weight",
                .before = "ALTER TABLE orders ADD CONSTRAINT light CHECK (weight < 5000) NOT VALID"},
               {.sql = "ALTER TABLE orders DROP COLUMN boxes"}},
    .check = check_drop_checked_column,
};

}  // namespace syzygy::migration
