#include "migration/rules/common/late_changes.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

void check_late_update(const Action& action, const Subject& subject, Report& report) {
  if (!updates_every_row(subject.dialect, action) || fills_own_columns(action, subject)) return;
  if (subject.staged_by_split || is_split_block(subject.statement().text)) return;
  report.add("updates every row of " + describe(action.object) + " after the deployment, so " +
             std::string(kLateUpdateEffect));
}

}  // namespace

const Rule kLateUpdate{
    .id = "late-update",
    .title = "Every row is updated after new code has started to write",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kNote,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "Is this UPDATE also right for the rows of {object} that new code has inserted or changed?",
               .instead = "add a WHERE that matches only old code's rows",
               .only_check_stops = true,
               .if_no = "if a condition can tell old code's rows from new code's",
               .if_yes = "if the UPDATE may overwrite new code's values, update every row after the deployment"},
    .also_ignored_as = {&kOverwrittenWrites, &kCopyLosesWrites},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "An UPDATE of every row of a table in use runs after the deployment, in one statement or in batches. A stage "
        "marker does not answer the question; syzygy split --stage post_deploy does.",
    .why =
        "New code has written rows by then, and the UPDATE cannot tell them from the older ones. SET verified = true "
        "also verifies every new user. WHERE verified IS NULL is no protection if new code stores NULL.",
    .safe =
        "Fill a new column in the migration that adds it, and run syzygy split. Otherwise add a WHERE that matches "
        "only old code's rows.",
    .fires = {{.sql = "-- syzygy:stage post_deploy\nUPDATE orders SET note = 'x'",
               .seen = "SELECT bool_and(note = 'x') FROM orders"}},
    .silent = {{.sql = "-- syzygy:stage pre_deploy\nUPDATE orders SET note = 'x'"},
               {.sql = "-- syzygy:stage post_deploy\nUPDATE orders SET note = 'x' WHERE id < 10"}},
    .check = check_late_update,
};

}  // namespace syzygy::migration
