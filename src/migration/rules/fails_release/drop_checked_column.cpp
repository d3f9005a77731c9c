#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr const char* kMayFailUntilThen = ": new code's writes may fail until this migration has run";

bool gets_a_value(const Schema& schema, const KnownColumn* column) {
  return column != nullptr && (column->has_default || default_of_domain(schema, column->type) != DefaultKind::kNone);
}

// False if another column takes the name, so that new code never lacks it.
bool table_remains_without(const Schema& after, const ObjectName& table, const std::string& column) {
  return after.find_table(table) != nullptr && after.column(table, column) == nullptr;
}

// A CHECK over several columns also compares new code's values with the outdated ones in the dropped column.
void check_constraint(const Schema& schema, const ObjectName& table, const std::string& column,
                      const KnownConstraint& check, Report& report) {
  if (check.kind != ConstraintKind::kCheck || is_split_helper(check.name) || schema.is_this_migration(check.since))
    return;
  const bool needs_value = !check.null_passes && !gets_a_value(schema, schema.column(table, column));
  if (!needs_value && check.columns.size() == 1) return;
  report.add({.message = "column " + column + " of " + describe(table) + " is dropped, but CHECK constraint " +
                         check.name + " uses it" + kMayFailUntilThen,
              .safe = "drop the CHECK in an earlier migration with -- syzygy:stage pre_deploy: ALTER TABLE " +
                      sql_name(table) + " DROP CONSTRAINT " + sql_name(check.name) + ";",
              .holds_after = [=, columns = check.columns](const Schema& after) {
                const auto remains = [&](const std::string& one) { return after.column(table, one) != nullptr; };
                return table_remains_without(after, table, column) &&
                       (needs_value || std::ranges::any_of(columns, remains));
              }});
}

void check_domain(const Action& drop, const Schema& schema, Report& report) {
  const KnownColumn* column = schema.column(drop.object, drop.part);
  if (column == nullptr || gets_a_value(schema, column) || !schema.may_reject_null(column->type)) return;
  report.add(
      {.message = "drops " + part_of(drop) + ", whose domain " + column->type + " may reject NULL" + kMayFailUntilThen,
       .safe = "give the column a default in an earlier migration: ALTER TABLE " + sql_name(drop.object) +
               " ALTER COLUMN " + sql_name(drop.part) + " SET DEFAULT ...;",
       .holds_after = [table = drop.object, name = drop.part](const Schema& after) {
         return table_remains_without(after, table, name);
       }});
}

void check_drop_checked_column(const Action& action, const Subject& subject, Report& report) {
  const Schema& schema = subject.schema;
  const KnownTable* table =
      action.is<op::DropColumn, op::DropConstraint>() ? schema.find_table(action.object) : nullptr;
  if (table == nullptr || action.object.kind != ObjectKind::kTable) return;
  if (action.is<op::DropConstraint>()) {  // it is enforced until now, if one of its columns follows it
    const KnownConstraint* check = schema.constraint(action.object, action.part);
    if (check == nullptr) return;
    for (const std::string& column : check->columns) {
      if (table->column(column) != nullptr) check_constraint(schema, action.object, column, *check, report);
    }
    return;
  }
  if (schema.use_of_column(action.object, action.part) == Use::kNew) return;
  check_domain(action, schema, report);
  const auto* const names = look_up(table->on_column, action.part);
  if (names == nullptr) return;
  for (const std::string& name : *names)
    check_constraint(schema, action.object, action.part, table->constraints.at(name), report);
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
        "DROP COLUMN after the deployment, if the column has no default and its CHECK or domain may reject NULL, or if "
        "a CHECK compares it with a column that remains.",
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
