#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// New code must write a column that is NOT NULL in the end, so the default cannot reach its rows.
void check_late_default_drop(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropDefault>() || action.object.kind != ObjectKind::kTable) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  if (column == nullptr || column->generated || (!column->has_default && !column->took_default)) return;
  // The copy that split has swapped in is new, but has the default of the old column.
  const bool is_new = subject.is_of_release(column->since) && !column->took_default;
  if (is_new || subject.is_of_release(column->default_since)) return;
  report.add({.message = "drops the default of " + part_of(action) +
                         " after the deployment: the rows that new code inserts without it until then keep the old "
                         "default instead of NULL",
              .holds_after = [table = action.object, name = action.part](const Schema& after) {
                const KnownColumn* remaining = after.column(table, name);
                return remaining != nullptr && !remaining->not_null && !remaining->has_default;
              }});
}

}  // namespace

const Rule kLateDefaultDrop{
    .id = "late-default-drop",
    .title = "New code's rows get a default that the release drops",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "May the rows that new code inserts without {column} get the old default instead of NULL?",
               .instead = "drop the default in a migration with -- syzygy:stage pre_deploy, which gives old code's "
                          "rows NULL",
               .needs_own_answer = true,
               .if_no = "if new code omits the column and expects NULL",
               .if_yes = "if new code always writes the column, or its rows may get the old default, keep the default "
                         "until after the deployment"},
    .when = When::kAfterDeployment,
    .triggers = "DROP DEFAULT after the deployment, on a column that is nullable in the end.",
    .why =
        "New code omits the column and expects NULL, but until the drop its rows get the old default, and keep it for "
        "good. Before the deployment, the drop gives old code's rows NULL instead.",
    .safe = R"sql(-- if old code always writes the column, or its rows may have NULL
-- syzygy:stage pre_deploy)sql",
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN quantity DROP DEFAULT",
               .seen = "WITH w AS (INSERT INTO orders (id, number) VALUES (1001, 1001) RETURNING quantity) "
                       "SELECT 1 / count(*) FROM w WHERE quantity IS NULL"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state DROP DEFAULT"},
               {.sql = "ALTER TABLE orders ALTER COLUMN quantity DROP DEFAULT, ALTER COLUMN quantity SET NOT NULL"}},
    .check = check_late_default_drop,
};

}  // namespace syzygy::migration
