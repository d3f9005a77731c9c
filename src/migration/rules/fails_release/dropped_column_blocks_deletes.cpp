#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

std::string blocked_until_drop(const LeavingKey& key, const LaterDrops& later) {
  const BlockedChange blocked = change_blocked_for_column(key, later);
  if (blocked == BlockedChange::kNone) return {};
  return (blocked == BlockedChange::kDelete ? " deletes from " : " changes to the key of ") + describe(key.parent()) +
         " until column " + dropped_column_of(key, later).value_or("") + " of " + describe(key.table) +
         " is dropped, after the deployment";
}

void check_dropped_column_blocks_deletes(const Action& action, const Subject& subject, Report& report) {
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    if (!key.is_foreign()) continue;
    report.add({.message = "foreign key " + key.constraint.name + " rejects new code's",
                .completion = [key](const LaterDrops& later) { return blocked_until_drop(key, later); }});
  }
}

}  // namespace

const Rule kDroppedColumnBlocksDeletes{
    .id = "dropped-column-blocks-deletes",
    .title = "The foreign key of a column that awaits its drop rejects new code's deletes",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Is it certain that new code neither deletes a row that the dropped column refers to, nor "
                           "changes that row's key?",
               .instead = kDropKeyEarlier,
               .split_flags = "",
               .needs_own_answer = true,
               .if_no = "if new code may delete a referenced row, or change its key",
               .if_yes = "if new code leaves the referenced rows alone, keep the foreign key until the column is "
                         "dropped"},
    .also_ignored_as = {&kLateCascade},
    .when = When::kAfterDeployment,
    .triggers =
        "A column is dropped after the deployment, and until then has a foreign key without an ON DELETE action. The "
        "same applies without an ON UPDATE action, if the referenced column is no integer, UUID or generated value.",
    .why =
        "New code no longer knows the column, so it does not clear the references first. Its deletes of the "
        "referenced rows fail throughout the deployment and the hold. syzygy split drops such a key before the "
        "deployment.",
    .safe = R"sql(-- in an earlier migration
-- syzygy:stage pre_deploy
ALTER TABLE orders DROP CONSTRAINT orders_owner_id_fkey;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN owner_id",
               .before = "ALTER TABLE orders ADD owner_id bigint REFERENCES customers; UPDATE orders SET owner_id = 1; "
                         "UPDATE customers SET name = 'owner' WHERE id = 1",
               .seen =
                   "WITH w AS (DELETE FROM customers WHERE name = 'owner' RETURNING id) SELECT 1 / count(*) FROM w"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN owner_id",
                .before = "ALTER TABLE orders ADD owner_id bigint REFERENCES customers ON DELETE SET NULL"}},
    .check = check_dropped_column_blocks_deletes,
};

}  // namespace syzygy::migration
