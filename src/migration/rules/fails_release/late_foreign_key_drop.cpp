#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

constexpr const char* kRejectsUntilThen = " after the deployment: until then, it rejects rows that new code may write";

// Whether the key's columns remain, and may refer to rows that do not exist.
bool frees_columns(const Schema& after, const ObjectName& name, const KnownConstraint& dropped) {
  const KnownTable* table = after.find_table(name);
  if (table == nullptr || after.kind_of(name) != ObjectKind::kTable) return false;
  const auto is_gone = [&](const std::string& column) { return table->whole && table->column(column) == nullptr; };
  if (std::ranges::any_of(dropped.columns, is_gone)) return false;
  return std::ranges::none_of(table->constraints, [&](const auto& named) {
    const KnownConstraint& key = named.second;
    // A key keeps the name that its table had, even after a rename.
    return key.kind == ConstraintKind::kForeignKey && key.columns == dropped.columns &&
           (same_object(key.other, dropped.other) || after.was_dropped(dropped.other));
  });
}

// The net effect of an SQLite rebuild does not say which key it drops.
bool rebuild_only_loses_key(const Action& drop, const Subject& subject) {
  return drop.get<op::DropConstraint>().kind == ConstraintKind::kForeignKey &&
         std::ranges::none_of(subject.analyses[subject.index].actions, [](const Action& other) {
           return other.is<op::DropColumn>() || adds(other, ConstraintKind::kForeignKey);
         });
}

void check_late_foreign_key_drop(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropConstraint>()) return;
  if (rebuild_only_loses_key(action, subject))
    return report.add("drops a foreign key of " + describe(action.object) + kRejectsUntilThen);
  const KnownConstraint* dropped = subject.schema.constraint(action.object, action.part);
  if (dropped == nullptr || dropped->kind != ConstraintKind::kForeignKey) return;
  if (subject.schema.is_this_migration(dropped->since)) return;
  report.add({.message = "drops " + part_of(action, "foreign key") + kRejectsUntilThen,
              .holds_after = [table = action.object, key = *dropped](const Schema& after) {
                return frees_columns(after, table, key);
              }});
}

constexpr std::string_view kPrismaKey =
    "ALTER TABLE orders ADD payer_id bigint CONSTRAINT payer REFERENCES customers ON UPDATE CASCADE";

}  // namespace

const Rule kLateForeignKeyDrop{
    .id = "late-foreign-key-drop",
    .title = "A foreign key is still enforced while new code runs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does new code work while {object} still has this foreign key?",
               .instead = "make sure that old code does not rely on the key's actions, such as CASCADE, and drop the "
                          "key in a migration with -- syzygy:stage pre_deploy",
               .needs_own_answer = true,
               .if_no = "if new code writes or deletes rows in a way that the key rejects",
               .if_yes = "if new code never violates the key, enforce the key until after the deployment"},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "A foreign key is dropped after the deployment, its columns remain, and it is not added again. A key with an "
        "action, such as Prisma's ON UPDATE CASCADE, is dropped then by default.",
    .why = "Until the drop, new code can neither write rows that refer to nothing, nor delete the rows they refer to.",
    .safe = R"sql(-- if old code does not rely on the key's actions
-- syzygy:stage pre_deploy)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP CONSTRAINT payer",
               .before = kPrismaKey,
               .seen = "UPDATE orders SET payer_id = -1"}},
    .silent = {{.sql = "ALTER TABLE orders DROP CONSTRAINT payer, DROP COLUMN payer_id", .before = kPrismaKey}},
    .check = check_late_foreign_key_drop,
};

}  // namespace syzygy::migration
