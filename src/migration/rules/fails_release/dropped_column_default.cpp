#include "migration/rules/keys/late_keys.h"
#include "migration/rules/rules.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration {
namespace {

std::string rejected_until_drop(const LeavingKey& key, const LaterDrops& later) {
  if (!rejects_omitted_value(key, later)) return {};
  return ": until then, new code's rows all get the default of column " + dropped_column_of(key, later).value_or("") +
         (key.is_foreign() ? ", and fail unless that value refers to a row of " + describe(key.parent())
                           : ", and can collide in the key");
}

void check_dropped_column_default(const Action& action, const Subject& subject, Report& report) {
  for (const LeavingKey& key : keys_leaving_with(action, subject)) {
    if (key.constraint.kind == ConstraintKind::kCheck) continue;  // drop-checked-column reports it
    report.add({.message = "drops key " + key.constraint.name + " of " + describe(key.table) + " after the deployment",
                .completion = [key](const LaterDrops& later) { return rejected_until_drop(key, later); },
                .spares_written_steps = !key.is_foreign() && !compares_plain_columns(key.index)});
  }
}

}  // namespace

const Rule kDroppedColumnDefault{
    .id = "dropped-column-default",
    .title = "A key rejects the default of a column that awaits its drop",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does the old key accept every row that new code inserts without the dropped column?",
               .instead = "give the column a default that the key accepts, or drop the key, in an earlier migration "
                          "with -- syzygy:stage pre_deploy",
               .split_flags = "",
               .needs_own_answer = true,
               .if_no = "if the key would reject new code's rows",
               .if_yes = "if the key accepts new code's rows, enforce the key until the column is dropped"},
    .when = When::kAfterDeployment,
    .triggers =
        "A column is dropped after the deployment, and until then its default is part of a unique key, an EXCLUDE "
        "constraint or a foreign key. A sequence, a random value and NULL do not collide, unless the key treats NULLs "
        "as equal or its WHERE selects them.",
    .why =
        "New code omits the column. Under UNIQUE (product_id, position), its second image of a product gets position 0 "
        "again, and fails. Before the deployment, the drop of the key would break old code's ON CONFLICT instead.",
    .safe = R"sql(-- in an earlier migration, if old code works without the key
-- syzygy:stage pre_deploy
ALTER TABLE orders DROP CONSTRAINT one_line;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN line",
               .before = "ALTER TABLE orders ADD line int DEFAULT 0, ADD cart int, ADD UNIQUE (cart, line)",
               .seen = "INSERT INTO orders (id, number, cart) VALUES (1001, 1001, 1), (1002, 1002, 1)"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN line",
                .before = "ALTER TABLE orders ADD line int, ADD cart int, ADD UNIQUE (cart, line)"},
               {.sql = "ALTER TABLE orders DROP COLUMN token",
                .before = "ALTER TABLE orders ADD token uuid DEFAULT gen_random_uuid() UNIQUE"}},
    .check = check_dropped_column_default,
};

}  // namespace syzygy::migration
