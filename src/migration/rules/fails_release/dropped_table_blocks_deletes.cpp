#include <algorithm>
#include <vector>

#include "migration/rules/common/later_drops.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// The table, and those whose deletes cascade to it.
std::vector<ObjectName> deleted_through(const Schema& schema, const ObjectName& table) {
  constexpr std::size_t kTablesMax = 50;
  std::vector<ObjectName> tables{table};
  for (std::size_t i = 0; i < tables.size() && tables.size() < kTablesMax; ++i) {
    const KnownTable* known = schema.find_table(tables[i]);
    if (known == nullptr) continue;
    for (const auto& [name, key] : known->constraints) {
      const auto is_parent = [&parent = key.other](const ObjectName& one) { return same_object(one, parent); };
      if (key.on_delete == "CASCADE" && std::ranges::none_of(tables, is_parent)) tables.push_back(key.other);
    }
  }
  return tables;
}

void check_blocking_key(const ObjectName& table, const KnownConstraint& key, const Subject& subject, Report& report) {
  if (key.kind != ConstraintKind::kForeignKey || !key.on_delete.empty() || subject.is_of_release(key.since)) return;
  // The definition follows a rename of the referenced table.
  const ObjectName& parent = key.definition.target.name.empty() ? key.other : key.definition.target;
  if (same_object(parent, table)) return;
  report.add({.message = "foreign key " + key.name + " rejects new code's deletes from " + describe(parent),
              .safe = "drop the key in an earlier migration with -- syzygy:stage pre_deploy: ALTER TABLE " +
                      sql_name(table) + " DROP CONSTRAINT " + sql_name(key.name) + ";",
              .holds_after =
                  [parents = deleted_through(subject.schema, parent)](const Schema& after) {
                    return std::ranges::any_of(parents, [&](const ObjectName& one) { return !after.was_dropped(one); });
                  },
              .completion =
                  [table](const LaterDrops& later) {
                    return later.has_table(table) ? " until " + describe(table) + " is dropped, after the deployment"
                                                  : "";
                  }});
}

// Prisma and Django drop the key right before the table, and so in the same stage.
void check_dropped_table_blocks_deletes(const Action& action, const Subject& subject, Report& report) {
  const bool drops_key = action.is<op::DropConstraint, op::DropColumn>();
  if (!drops_key && !drops(action, ObjectKind::kTable)) return;
  const KnownTable* table = subject.schema.find_table(action.object);
  if (table == nullptr) return;
  for (const auto& [name, key] : table->constraints) {
    const bool goes = action.is<op::DropConstraint>() ? &key == subject.schema.constraint(action.object, action.part)
                                                      : !drops_key || std::ranges::count(key.columns, action.part) > 0;
    if (goes) check_blocking_key(action.object, key, subject, report);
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
        "parents fail throughout the deployment and the hold.",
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
