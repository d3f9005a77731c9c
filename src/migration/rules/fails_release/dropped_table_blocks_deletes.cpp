#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// Prisma and Django drop the key right before the table, and so in the same stage.
void check_dropped_table_blocks_deletes(const Action& action, const Subject& subject, Report& report) {
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    if (!key.is_foreign() || !same_object(key.table, action.object)) continue;
    report.add(
        {.message = "foreign key " + key.constraint.name + " rejects new code's deletes from " + describe(key.parent()),
         .safe = std::string(kDropKeyEarlier) + ": ALTER TABLE " + sql_name(key.table) + " DROP CONSTRAINT " +
                 sql_name(key.constraint.name) + ";",
         .holds_after = [key](const Schema& after) { return has_remaining_parent(key, after); },
         .completion =
             [key](const LaterDrops& later) {
               const std::string until = " until " + describe(key.table) + " is dropped, after the deployment";
               return blocks_deletes_for_table(key, later) ? until : "";
             }});
  }
}

}  // namespace

const Rule kDroppedTableBlocksDeletes{
    .id = "dropped-table-blocks-deletes",
    .title = "The foreign key of a table that awaits its drop rejects new code's deletes",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Is it certain that new code deletes no row that {object} still refers to?",
               .needs_own_answer = true,
               .if_no = "if new code may delete a referenced row",
               .if_yes = "if new code deletes no referenced row, keep the foreign key until the table is dropped"},
    .when = When::kAfterDeployment,
    .triggers =
        "A table is dropped after the deployment, and until then has a foreign key without an ON DELETE action to a "
        "table that remains.",
    .why =
        "New code no longer knows the table, so it does not delete the referring rows first. Its deletes of their "
        "parents fail throughout the deployment and the hold. syzygy split drops such a key before the deployment.",
    .safe = R"sql(-- in an earlier migration
-- syzygy:stage pre_deploy
ALTER TABLE parcels DROP CONSTRAINT parcels_order_id_fkey;)sql",
    .fires = {{.sql = "DROP TABLE parcels",
               .before = "CREATE TABLE parcels (order_id bigint REFERENCES orders); INSERT INTO parcels VALUES (1); "
                         "UPDATE orders SET note = 'sent' WHERE id = 1",
               .seen = "WITH w AS (DELETE FROM orders WHERE note = 'sent' RETURNING id) SELECT 1 / count(*) FROM w"}},
    .silent = {{.sql = "DROP TABLE parcels",
                .before = "CREATE TABLE parcels (order_id bigint REFERENCES orders ON DELETE CASCADE)"},
               {.sql = "DROP TABLE parcels, orders", .before = "CREATE TABLE parcels (id bigint REFERENCES orders)"}},
    .check = check_dropped_table_blocks_deletes,
};

}  // namespace syzygy::migration
