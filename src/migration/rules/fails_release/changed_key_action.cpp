#include "migration/rules/common/messages.h"
#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_changed_key_action(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropConstraint>()) return;
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    if (key.constraint.on_delete.empty() || subject.schema.is_this_migration(key.constraint.since)) continue;
    report.add({.message = "ends ON DELETE " + key.constraint.on_delete + " of " + part_of(action, "constraint") +
                           ": during the deployment, the deletes of one release get the action of the other",
                .holds_after = [key](const Schema& after) { return acts_differently(key, after); }});
  }
}

constexpr std::string_view kCascadingKey =
    "ALTER TABLE orders ADD CONSTRAINT buyer FOREIGN KEY (customer_id) REFERENCES customers ON DELETE CASCADE NOT "
    "VALID";

}  // namespace

const Rule kChangedKeyAction{
    .id = "changed-key-action",
    .title = "A foreign key gets another ON DELETE action",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Do old and new code both work with the old and with the new ON DELETE and ON UPDATE action "
                           "of this foreign key of {object}?",
               .instead = "first release code that handles the referring rows itself",
               .needs_own_answer = true,
               .if_no = "if either release relies on its own action",
               .if_yes = "if neither release relies on the action, change the action for both releases at once"},
    .also_ignored_as = {&kLateCascade},
    .despite_stage = true,
    .triggers =
        "A foreign key with ON DELETE CASCADE, SET NULL or SET DEFAULT is dropped, its columns remain, and no key "
        "with the same action, RESTRICT or NO ACTION replaces it.",
    .why =
        "Both releases meet the same key. Either old code leaves rows that it expects to go, or new code deletes rows "
        "that it expects to stay.",
    .safe = "First release code that changes the referring rows itself before it deletes. Then change the key.",
    .fires =
        {{.sql = "ALTER TABLE orders DROP CONSTRAINT buyer", .before = kCascadingKey, .breaks = R"sql(DO $$ BEGIN
  DELETE FROM customers WHERE id = 1;
  ASSERT NOT EXISTS (SELECT FROM orders WHERE customer_id = 1);
END $$)sql"},
         {.sql = "ALTER TABLE orders DROP CONSTRAINT buyer",
          .before =
              R"sql(ALTER TABLE orders ADD CONSTRAINT buyer FOREIGN KEY (customer_id) REFERENCES customers ON DELETE CASCADE NOT VALID;
ALTER TABLE orders ADD CONSTRAINT payer FOREIGN KEY (customer_id) REFERENCES customers NOT VALID)sql",
          .breaks = "DELETE FROM customers WHERE id = 1"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders DROP CONSTRAINT buyer,
  ADD CONSTRAINT buyer FOREIGN KEY (customer_id) REFERENCES customers ON DELETE CASCADE NOT VALID)sql",
                .before = kCascadingKey},
               {.sql = R"sql(ALTER TABLE orders DROP CONSTRAINT buyer,
  ADD CONSTRAINT buyer FOREIGN KEY (customer_id) REFERENCES customers ON DELETE RESTRICT NOT VALID)sql",
                .before = kCascadingKey}},
    .check = check_changed_key_action,
};

}  // namespace syzygy::migration
