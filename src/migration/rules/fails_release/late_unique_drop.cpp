#include "migration/rules/common/messages.h"
#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration {
namespace {

void check_late_unique_drop(const Action& action, const Subject& subject, Report& report) {
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    if (!key.is_named) continue;
    report.add({.message = "drops the unique " + part_of(action, "constraint") +
                           " after the deployment: until then, it rejects the duplicates that new code may write",
                .holds_after = [key](const Schema& after) { return rejects_new_duplicates(key, after); },
                .spares_written_steps = !compares_plain_columns(key.index)});
  }
}

}  // namespace

const Rule kLateUniqueDrop{
    .id = "late-unique-drop",
    .title = "A unique key is still enforced while new code runs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does new code work while {object} still rejects duplicates of this key?",
               .instead = "drop the key in an earlier release than the code that writes duplicates",
               .needs_own_answer = true,
               .if_no = "if new code writes duplicates",
               .if_yes = "if new code writes no duplicates yet, enforce the key until after the deployment"},
    .when = When::kAfterDeployment,
    .triggers =
        "A unique index, UNIQUE constraint or primary key is dropped after the deployment, its columns remain, and no "
        "other key makes them unique.",
    .why =
        "New code's duplicates fail until the drop. Before the deployment, the drop would break old code's ON "
        "CONFLICT instead.",
    .safe = "Drop it in an earlier release than the code that writes duplicates.",
    .fires = {{.sql = "DROP INDEX orders_number", .seen = "INSERT INTO orders (id, number) VALUES (1001, 1)"}},
    .silent = {{.sql = "DROP INDEX orders_note"},
               {.sql = R"sql(DROP INDEX orders_number;
ALTER TABLE orders DROP COLUMN number)sql"},
               {.sql = "DROP INDEX orders_number", .before = "CREATE UNIQUE INDEX one_number ON orders (number)"}},
    .check = check_late_unique_drop,
};

}  // namespace syzygy::migration
