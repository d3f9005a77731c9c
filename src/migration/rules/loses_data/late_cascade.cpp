#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

std::string harm_until_drop(const LeavingKey& key, const LaterDrops& later) {
  const std::string parent = " a row of " + describe(key.parent());
  const std::string children = " its rows of " + describe(key.table);
  switch (change_to_kept_rows(key, later)) {
    case RowChange::kDeletes:
      return ": until then, deleting" + parent + " also deletes" + children;
    case RowChange::kClears:
      return ": until then, deleting" + parent + " also resets a remaining column in" + children;
    case RowChange::kFollowsUpdate:
      return ": until then, changing the key of" + parent + " also changes a remaining column in" + children;
    case RowChange::kNone:
      break;
  }
  return {};
}

void check_late_cascade(const Action& action, const Subject& subject, Report& report) {
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    if (!key.constraint.cascade) continue;
    // Whether new code deletes such a parent is not known, so `migrate` only warns.
    report.add({.message = "drops foreign key " + key.constraint.name + " after the deployment",
                .assumed = true,
                .completion = [key](const LaterDrops& later) { return harm_until_drop(key, later); }});
  }
}

constexpr std::string_view kOwnedOrders =
    "ALTER TABLE orders ADD owner_id bigint REFERENCES customers ON DELETE CASCADE; UPDATE orders SET owner_id = 1; "
    "UPDATE customers SET name = 'owner' WHERE id = 1";

}  // namespace

const Rule kLateCascade{
    .id = "late-cascade",
    .title = "A foreign key that awaits its drop still deletes rows for new code",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May the old foreign key still delete or change the referring rows while new code runs?",
               .instead = "make sure that old code works without the key's action, and drop the key in an earlier "
                          "migration with -- syzygy:stage pre_deploy",
               .split_flags = "",
               .if_no = "if new code expects those rows to stay",
               .if_yes = "if new code deletes no referenced row, or the referring rows may go too, keep the key until "
                         "after the deployment"},
    .also_ignored_as = {&kChangedKeyAction},
    .when = When::kAfterDeployment,
    .triggers =
        "A foreign key with ON DELETE CASCADE is dropped after the deployment, by name or with a column or its parent, "
        "and its table remains. The same applies if its action changes a column that remains, while another is "
        "dropped.",
    .why =
        "New code was written for a schema without the key. When it deletes a team, the key also deletes the tickets "
        "that once belonged to that team, and no copy is kept. Before the deployment, the drop would leave the rows "
        "that old code expects to go.",
    .safe = R"sql(-- in an earlier migration, if old code works without the cascade
-- syzygy:stage pre_deploy
ALTER TABLE orders DROP CONSTRAINT orders_owner_id_fkey;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN owner_id", .before = kOwnedOrders, .seen = R"sql(DO $$ BEGIN
  DELETE FROM customers WHERE name = 'owner';
  ASSERT FOUND AND EXISTS (SELECT FROM orders);
END $$)sql"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN owner_id",
                .before = "ALTER TABLE orders ADD owner_id bigint REFERENCES customers ON DELETE SET NULL"},
               {.sql = "ALTER TABLE orders DROP COLUMN owner_id; DROP TABLE orders", .before = kOwnedOrders}},
    .check = check_late_cascade,
};

}  // namespace syzygy::migration
