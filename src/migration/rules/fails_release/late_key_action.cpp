#include <algorithm>

#include "migration/rules/keys/key_gaps.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {
namespace {

void check_late_key_action(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::AddConstraint>() || !action.get<op::AddConstraint>().has_action) return;
  // Split's other blocks only move a key to another column, and its files may drop the old key in an earlier one.
  const std::string& statement = subject.statement().text;
  if (is_split_block(statement) && !read_validation(statement)) return;
  const bool is_split = origin_of(subject.dialect, subject.script.text) != FileOrigin::kAuthor;
  const Schema& schema = subject.schema;
  if (!is_missing_for_action(action, schema, is_split ? subject.release_since : schema.current_migration())) return;
  // The column itself is late then, which late-addition reports.
  const auto is_new = [&](const std::string& name) { return schema.use_of_column(action.object, name) != Use::kInUse; };
  if (std::ranges::any_of(columns_of(action), is_new)) return;
  const std::string& on_delete = action.get<op::AddConstraint>().on_delete;
  report.add(
      {.message = "adds a foreign key with " + (on_delete.empty() ? "an ON UPDATE action" : "ON DELETE " + on_delete) +
                  " after the deployment: until then, " + (on_delete.empty() ? "changing the key of" : "deleting") +
                  " a row of " + describe(action.other) + " leaves orphans in " + describe(action.object) +
                  ", which then stop the migration",
       .holds_after = [table = action.object](const Schema& after) { return !after.was_dropped(table); }});
}

}  // namespace

const Rule kLateKeyAction{
    .id = "late-key-action",
    .title = "The action of a new foreign key is still missing while new code runs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does new code work while {object} does not have this foreign key and its action yet?",
               .instead = "make sure that old code satisfies the key and tolerates its action, and add the key before "
                          "the deployment, with -- syzygy:stage pre_deploy",
               .setting = AnsweringSetting::kNewConstraint,
               .needs_own_answer = true,
               .if_no = "if new code relies on the action",
               .if_yes = "if new code still handles the referring rows itself, add the key after the deployment"},
    .when = When::kAfterDeployment,
    .triggers =
        "A foreign key with CASCADE, SET NULL or SET DEFAULT is added to existing columns after the deployment, and "
        "they had no key with such an action.",
    .why =
        "New code leaves the referring rows to the key, so they stay behind until it exists, and then fail its "
        "validation. Before the deployment, the key would reject old code's orphans instead, and act on its deletes.",
    .safe = R"sql(-- if new code relies on the action, and old code satisfies the key
-- syzygy:stage pre_deploy)sql",
    .fires = {{.sql =
                   "ALTER TABLE orders ADD FOREIGN KEY (customer_id) REFERENCES customers ON DELETE CASCADE NOT VALID",
               .before = "UPDATE orders SET customer_id = 1",
               .seen = R"sql(DO $$ BEGIN
  DELETE FROM customers WHERE id = 1;
  ASSERT NOT EXISTS (SELECT FROM orders);
END $$)sql"}},
    .silent = {{.sql = "ALTER TABLE orders ADD FOREIGN KEY (customer_id) REFERENCES customers NOT VALID"},
               {.sql = "ALTER TABLE orders ADD owner_id bigint REFERENCES customers ON DELETE CASCADE"}},
    .check = check_late_key_action,
};

}  // namespace syzygy::migration
