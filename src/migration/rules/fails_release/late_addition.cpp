#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr const char* kLackedUntilThen = " after the deployment, so new code lacks it until then";

void check_late_column(const Action& action, const Subject& subject, Report& report) {
  if (action.object.kind != ObjectKind::kTable || subject.schema.column(action.object, action.part) != nullptr) return;
  if (subject.done.find<op::DropColumn>(action.object, action.part) != nullptr) return;
  report.add({.message = "adds " + part_of(action) + kLackedUntilThen,
              .assumed = action.if_exists && subject.schema.table(action.object) == nullptr,
              .holds_after = [table = action.object, column = action.part](const Schema& after) {
                return after.column(table, column) != nullptr;
              }});
}

void check_late_relation(const Action& action, const Subject& subject, Report& report) {
  const ObjectName& relation = action.object;
  const bool is_named_by_code = relation.kind == ObjectKind::kView || relation.kind == ObjectKind::kMaterializedView ||
                                (relation.kind == ObjectKind::kTable && !action.is<op::CreatePartition>());
  if (!is_named_by_code || action.temporary || subject.schema.exists(relation)) return;
  if (subject.schema.was_dropped(relation) || subject.done.find<op::Drop>(relation, "") != nullptr) return;
  // Only the copy of a dropped table is inferred as post-deploy, and a copy may be a backup that no code uses.
  const bool may_be_backup = relation.kind == ObjectKind::kTable && (!subject.script.stage || action.is<op::AsQuery>());
  report.add({.message = "creates " + describe(relation) + kLackedUntilThen,
              .assumed = may_be_backup,
              .holds_after = [relation](const Schema& after) { return after.exists(relation); }});
}

void check_late_view_column(const Action& action, const Subject& subject, Report& report) {
  const std::optional<ViewChange> change = subject.schema.view_change(action);
  if (!change || change->gained.empty() || subject.done.find<op::Drop>(action.object, "") == nullptr) return;
  report.add("adds column " + change->gained.front() + " to " + describe(action.object) + kLackedUntilThen);
}

void check_late_nullability(const Action& action, const Subject& subject, Report& report) {
  const KnownColumn* known = subject.schema.column(action.object, action.part);
  if (known == nullptr || !known->not_null) return;
  report.add({.message = "drops NOT NULL from " + part_of(action) +
                         " after the deployment, so new code cannot write NULL until then",
              .holds_after = [table = action.object, name = action.part](const Schema& after) {
                const KnownColumn* column = after.column(table, name);
                return column != nullptr && !column->not_null;
              }});
}

// In PostgreSQL 18, NOT NULL is a constraint that can be dropped by its name.
void check_late_constraint_drop(const Action& action, const Subject& subject, Report& report) {
  const KnownColumn* column = subject.schema.column_required_by(action);
  const bool has_servers_name = !action.if_exists && action.part.ends_with("_not_null") &&
                                !is_split_helper(action.part) &&
                                subject.schema.constraint(action.object, action.part) == nullptr;
  if (action.object.kind != ObjectKind::kTable || (column == nullptr && !has_servers_name)) return;
  const std::string name = column != nullptr ? column->name : "";
  const auto stays_nullable = [table = action.object, name](const Schema& after) {
    const KnownColumn* then = after.column(table, name);
    return then != nullptr && !then->not_null;
  };
  report.add(
      {.message =
           "drops " + part_of(action, "constraint") +
           " after the deployment; in PostgreSQL 18 that removes NOT NULL, so new code cannot write NULL until then",
       .safe = "ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " + (name.empty() ? "..." : sql_name(name)) +
               " DROP NOT NULL;",
       .assumed = true,
       .holds_after = column != nullptr && !action.if_exists ? std::function(stays_nullable) : nullptr});
}

void check_late_addition(const Action& action, const Subject& subject, Report& report) {
  if (action.is<op::AddColumn>()) check_late_column(action, subject, report);
  if (creates_new(action)) check_late_relation(action, subject, report);
  if (action.is<op::View>()) check_late_view_column(action, subject, report);
  if (action.is<op::DropNotNull>()) check_late_nullability(action, subject, report);
  if (action.is<op::DropConstraint>()) check_late_constraint_drop(action, subject, report);
  if (action.is<op::AddEnumValue>()) {
    report.add("adds value " + action.part + " to " + describe(action.object) + kLackedUntilThen);
  }
}

}  // namespace

const Rule kLateAddition{
    .id = "late-addition",
    .title = "Something that new code uses is added after the deployment",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = "move the statement to a pre_deploy migration"},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "A post-deploy migration adds a table, view, column or enum value that remains afterwards, or makes a column "
        "nullable.",
    .why = "New code is already running, and its statements that need the change fail until this migration has run.",
    .safe = R"sql(-- pre_deploy, in a separate migration
ALTER TABLE orders ADD COLUMN channel text;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage post_deploy
ALTER TABLE orders ADD COLUMN channel text)sql",
               .seen = "UPDATE orders SET channel = 'web'"},
              {.sql = R"sql(-- syzygy:stage post_deploy
DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT *, 1 AS level FROM customers)sql",
               .seen = "SELECT count(*) = 1 FROM pg_attribute WHERE attrelid = 'customer_names'::regclass AND attname "
                       "= 'level'"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN channel text"}, {.sql = R"sql(-- syzygy:stage post_deploy
CREATE TABLE work (id bigint);
DROP TABLE work)sql"}},
    .check = check_late_addition,
};

}  // namespace syzygy::migration
