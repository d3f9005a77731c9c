// For a tool step, the finding is about the whole file, so the linter reports it, from tool_steps/reads.h.
#include <algorithm>
#include <utility>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

// Whether the release puts a trigger on a table that the statement uses, whose code names what the statement writes.
bool is_followed_by_trigger(const Action& action, const Subject& subject) {
  return std::ranges::any_of(subject.triggers.of_application(), [&](const KnownTrigger* trigger) {
    const auto is_its_table = [&](const ObjectName& name) { return same_object(name, trigger->table); };
    const auto is_in_code = [&](const std::string& name) { return trigger->code.contains(name); };
    return subject.is_of_release(trigger->since) &&
           std::ranges::any_of(subject.analyses[subject.index].names, is_its_table) &&
           (is_in_code(action.object.name) || std::ranges::any_of(columns_of(action), is_in_code));
  });
}

// Whether it changes values that old code goes on writing. A single row is a setting or a seed, and delete-everything
// asks about a DELETE of all rows.
bool corrects_rows_in_place(const Action& action, const Subject& subject) {
  const auto* const change = action.as<op::ChangeRows>();
  if (change == nullptr || subject.schema.finds_one(action.object, change->found_by)) return false;
  if (action.is<op::Delete>()) return !change->whole_table;
  return std::ranges::any_of(columns_of(action), [&](const std::string& column) {
    return subject.schema.use_of_column(action.object, column) == Use::kInUse;
  });
}

void check_missed_writes(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::Write, op::CreateTable>() || subject.script.captured.tool_reason) return;
  const bool is_in_use = !subject.is_new(action.object);
  Report found;
  kStaleCopy.check(action, subject, found);
  if (is_in_use) kStaleFill.check(action, subject, found);
  if (is_in_use && corrects_rows_in_place(action, subject)) found.add("");
  if (found.empty() || is_followed_by_trigger(action, subject)) return;
  // Split has asked about what it writes. Its first version wrote no header, so only the block shows that.
  if (origin_of(subject.dialect, subject.script.text) != FileOrigin::kAuthor ||
      is_split_block(subject.statements[subject.index].text))
    return;
  Report::Entry entry = std::move(found.take().back());
  entry.message = "this statement writes " + describe(action.object) + " only once, before the deployment";
  report.add(std::move(entry));
}

}  // namespace

const Rule kMissedWrites{
    .id = "missed-writes",
    .title = "A data change runs once, while old code still writes",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kNote,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May this migration miss old code's later inserts, updates and deletes?",
               .only_check_stops = true,
               .if_no = "if a new column is always derived from its row",
               .if_yes = "if missed writes are harmless or repaired, run once"},
    .about_meaning = true,
    .also_ignored_as = {&kStaleCopy, &kStaleFill, &kCopyLosesWrites, &kFillLosesWrites},
    .tables = Tables::kAny,
    .when = When::kBeforeDeployment,
    .triggers =
        "A pre-deploy tool step reads a table in use. Or a file that you have marked pre_deploy copies or corrects "
        "rows in SQL, and no trigger follows them. A stage does not answer the question. check asks again when any "
        "later migration drops a table or column that a tool step's code names.",
    .why =
        "Old code keeps writing until the deployment has ended, and nothing passes those writes to the result. The "
        "captured SQL of a tool step has only the outer query of a loop, so the program may use other tables too. A "
        "second run repairs only values that new code never chooses. After a copy, it restores what new code has "
        "deleted, and keeps the copies of what old code has deleted.",
    .safe =
        R"sql(-- 1. For a column that is always derived from its row, run syzygy split --fill follow, without a stage marker.
--    If SQL cannot compute the value, run the program again for all rows, in a post_deploy migration.
ALTER TABLE users ADD COLUMN handle text;
UPDATE users SET handle = lower(name);
-- 2. For data that new code takes over, first release code that writes both places and reads the source.
--    Copy in a post_deploy migration of that release, and delete the copies whose source is gone.
DELETE FROM access_keys WHERE NOT EXISTS (SELECT FROM tokens WHERE tokens.key = access_keys.key);
INSERT INTO access_keys (key) SELECT key FROM tokens FOR SHARE ON CONFLICT DO NOTHING;
-- 3. For values that are corrected in place, let new code read both forms, and make the migration post_deploy.
UPDATE users SET email = lower(email) WHERE email <> lower(email);
-- 4. If the missed writes are harmless, ignore this rule, and give the reason.)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
-- syzygy:record schema_migrations version='2'
-- syzygy:tool because it reads table orders
/* read */ SELECT id, note FROM orders)sql",
               .before = "ALTER TABLE orders ADD COLUMN remark text",
               .seen = "WITH w AS (UPDATE orders SET note = 'other' WHERE id = 1 RETURNING remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark IS NULL"},
              {.sql = "-- syzygy:stage pre_deploy\nCREATE TABLE contacts AS SELECT id, name FROM customers",
               .seen = "WITH w AS (INSERT INTO customers VALUES (1001, 'new') RETURNING id) "
                       "SELECT 1 / count(*) FROM w WHERE id NOT IN (SELECT id FROM contacts)"}},
    .silent = {{.sql = R"sql(-- syzygy:stage post_deploy
-- syzygy:record schema_migrations version='2'
-- syzygy:tool because it reads table orders
/* read */ SELECT id, note FROM orders)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
-- syzygy:record schema_migrations version='2'
-- syzygy:tool because it reads table parcels
CREATE TABLE parcels (id bigint);
/* read */ SELECT id FROM parcels)sql"},
               {.sql = "-- syzygy:stage pre_deploy\nUPDATE orders SET note = 'sample' WHERE id = 1"}},
    .check = check_missed_writes,
};

}  // namespace syzygy::migration
