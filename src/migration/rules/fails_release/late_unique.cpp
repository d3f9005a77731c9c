#include <algorithm>

#include "migration/rules/keys/key_gaps.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

void check_late_unique(const Action& action, const Subject& subject, Report& report) {
  if (!is_missing_for_upserts(action, subject.schema)) return;
  const ObjectName& table = action.table();
  const auto& key = action.get<op::Constraint>();
  // The columns themselves are late then, which late-addition reports.
  const auto is_new = [&](const std::string& column) {
    return subject.schema.use_of_column(table, column) != Use::kInUse;
  };
  if (!key.columns.empty() && std::ranges::all_of(key.columns, is_new)) return;
  if (is_split_block(subject.statement().text) || std::ranges::any_of(key.columns, is_split_helper) ||
      std::ranges::any_of(key.computed_from, is_split_helper)) {
    return;
  }
  report.add({.message = "adds a unique key " + (key.columns.empty() ? "" : "on " + sql_names(key.columns) + " ") +
                         "to " + describe(table) +
                         " after the deployment: until then, ON CONFLICT fails and duplicates are accepted",
              .holds_after = [table](const Schema& after) { return !after.was_dropped(table); },
              .spares_written_steps = std::ranges::count(key.columns, "") > 0});
}

}  // namespace

const Rule kLateUnique{
    .id = "late-unique",
    .title = "A unique key is still missing while new code runs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kNote,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does new code work while {object} does not have this unique key yet?",
               .instead = "make sure that old code writes no duplicates, and add the key before the deployment, with "
                          "-- syzygy:stage pre_deploy",
               .setting = AnsweringSetting::kNewConstraint,
               .needs_own_answer = true,
               .if_no = "if new code needs the key for ON CONFLICT or to reject duplicates",
               .if_yes = "if new code works without the key, add the key after the deployment"},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "A unique index, UNIQUE constraint or primary key on existing columns is added after the deployment, and the "
        "table had no key on the same columns or expressions.",
    .why =
        "New code's INSERT ... ON CONFLICT (columns) fails until the key exists. Before the deployment, the key would "
        "reject old code's duplicates instead. It is only a note, because many releases do not need the key at once.",
    .safe = R"sql(-- if new code needs the key, and old code writes no duplicates
-- syzygy:stage pre_deploy)sql",
    .fires = {{.sql = "CREATE UNIQUE INDEX orders_state_number ON orders (state, number)",
               .before = "DROP INDEX orders_number",
               .seen = "INSERT INTO orders (id, number) VALUES (1001, 1) ON CONFLICT (state, number) DO NOTHING"}},
    .silent = {{.sql = "CREATE INDEX orders_total ON orders (total)"}, {.sql = R"sql(-- syzygy:stage post_deploy
CREATE UNIQUE INDEX one_number ON orders (number))sql"}},
    .check = check_late_unique,
};

}  // namespace syzygy::migration
