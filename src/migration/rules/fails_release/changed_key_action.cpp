#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/names.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

// Whether the key's tables and columns remain, without a key that acts as it did. One without an action only rejects
// more, like any new constraint, but replaces nothing unless it was added in migration `since` or later.
bool acts_differently(const Schema& after, const ObjectName& name, const KnownConstraint& dropped, std::size_t since) {
  const KnownTable* table = after.find_table(name);
  if (table == nullptr || after.kind_of(name) != ObjectKind::kTable || !after.exists(dropped.other)) return false;
  const auto is_gone = [&](const std::string& column) { return table->whole && table->column(column) == nullptr; };
  if (std::ranges::any_of(dropped.columns, is_gone)) return false;
  return std::ranges::none_of(table->constraints, [&](const auto& named) {
    const KnownConstraint& key = named.second;
    return key.columns == dropped.columns && same_object(key.other, dropped.other) &&
           (key.on_delete == dropped.on_delete || (key.on_delete.empty() && key.since >= since));
  });
}

void check_changed_key_action(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropConstraint>()) return;
  const KnownConstraint* dropped = subject.schema.constraint(action.object, action.part);
  if (dropped == nullptr || dropped->on_delete.empty() || subject.schema.is_this_migration(dropped->since)) return;
  // Split may have moved the new key to an earlier file.
  const bool is_split = origin_of(subject.dialect, subject.script.text) != FileOrigin::kAuthor;
  const std::size_t since = is_split ? dropped->since + 1 : subject.schema.current_migration();
  report.add({.message = "ends ON DELETE " + dropped->on_delete + " of " + part_of(action, "constraint") +
                         ": during the deployment, the deletes of one release get the action of the other",
              .holds_after = [table = action.object, key = *dropped, since](const Schema& after) {
                return acts_differently(after, table, key, since);
              }});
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
