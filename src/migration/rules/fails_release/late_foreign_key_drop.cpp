#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

constexpr const char* kRejectsUntilThen = " after the deployment: until then, it rejects rows that new code may write";

// The net effect of an SQLite rebuild does not say which key it drops.
bool rebuild_only_loses_key(const Action& drop, const Subject& subject) {
  return drop.get<op::DropConstraint>().kind == ConstraintKind::kForeignKey &&
         std::ranges::none_of(subject.analyses[subject.index].actions, [](const Action& other) {
           return other.is<op::DropColumn>() || adds(other, ConstraintKind::kForeignKey);
         });
}

void check_late_foreign_key_drop(const Action& action, const Subject& subject, Report& report) {
  if (action.is<op::DropConstraint>() && rebuild_only_loses_key(action, subject))
    return report.add("drops a foreign key of " + describe(action.object) + kRejectsUntilThen);
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    const bool goes_with_parent = !same_object(key.table, action.object);
    if ((!key.is_named && !goes_with_parent) || subject.schema.is_this_migration(key.constraint.since)) continue;
    report.add(
        {.message = "drops foreign key " + key.constraint.name + " of " + describe(key.table) + kRejectsUntilThen,
         .holds_after = [key](const Schema& after) { return rejects_new_orphans(key, after); }});
  }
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
    .also_ignored_as = {&kLateCascade},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "A foreign key is dropped after the deployment, by name or with its parent, its columns remain, and it is not "
        "added again. A key with an action, such as Prisma's ON UPDATE CASCADE, is dropped then by default.",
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
