#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

void check_overwritten_data(const Action& action, const Subject& subject, Report& report) {
  const auto* const update = action.as<op::Update>();
  // The down migration of a captured file is in the tool's code.
  if (subject.has_down || !subject.script.captured.digest.empty()) return;
  if (action.is<op::Delete>()) {
    if (!action.get<op::Delete>().whole_table)
      report.add("deletes rows of " + describe(action.object) + ", and there is no down migration to restore them");
    return;
  }
  if (update == nullptr || update->assigned.empty()) return;
  // Filling a column that this migration adds overwrites nothing, and split fills no other.
  if (is_split_block(subject.statement().text)) return;
  const bool fills = std::ranges::all_of(update->assigned, [&](const std::string& column) {
    return subject.done.find<op::AddColumn>(action.object, column) != nullptr;
  });
  if (!fills) {
    report.add("overwrites " + sql_names(update->assigned) + " in " + describe(action.object) +
               ", and there is no down migration to restore the old values");
  }
}

}  // namespace

const Rule kOverwrittenData{
    .id = "overwritten-data",
    .title = "A backfill without a down migration",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kNote,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .sqlite = true,
    .triggers =
        "UPDATE of a column that the migration does not add, or DELETE ... WHERE, in a table in use, in a migration "
        "without a down script. The note is omitted where the setting keep_changed keeps the rows.",
    .why = "The previous values are lost, and reverting the migration cannot restore them.",
    .safe = R"sql(-- On PostgreSQL, the settings keep_dropped and keep_changed keep the old values for you. Otherwise,
-- copy them yourself. After the deployment, the UPDATE also changes what new code has written.
-- The lock makes reads and writes wait, so that the backup misses nothing.
-- syzygy:stage post_deploy
LOCK TABLE orders IN ACCESS EXCLUSIVE MODE;
CREATE TABLE orders_state_kept AS SELECT id, state FROM orders WHERE state = 'open';
UPDATE orders SET state = 'new' WHERE state = 'open';)sql",
    .fires = {{.sql = "UPDATE orders SET state = 'new' WHERE state = 'open'",
               .seen = "SELECT count(*) = 0 FROM orders WHERE state = 'open'"},
              {.sql = "DELETE FROM orders WHERE total = 0", .seen = "SELECT count(*) = 0 FROM orders WHERE total = 0"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
UPDATE orders SET channel = 'web' WHERE id < 10)sql"},
               {.sql = R"sql(UPDATE orders SET state = 'new' WHERE state = 'open';
-- syzygy:down
UPDATE orders SET state = 'open' WHERE state = 'new')sql"},
               {.sql = "DELETE FROM pg_temp.scratch WHERE id = 1",
                .before = "CREATE TEMPORARY TABLE scratch (id int)"}},
    .check = check_overwritten_data,
};

}  // namespace syzygy::migration
