#include "migration/rules/common/late_changes.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

void check_late_data_change(const Action& action, const Subject& subject, Report& report) {
  const std::string_view effect = late_effect(action);
  if (effect.empty() || fills_own_columns(action, subject) || is_split_block(subject.statement().text)) return;
  report.add(describe(action.object) + " changes after the deployment, so " + std::string(effect));
}

}  // namespace

const Rule kLateDataChange{
    .id = "late-data-change",
    .title = "A data change after the deployment also changes new code's rows",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kOff,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "An UPDATE, a DELETE, an INSERT ... SELECT or a USING that computes values changes a table in use after the "
        "deployment.",
    .why =
        "The statement treats the rows that new code has written like the older ones, and a NULL that new code has "
        "stored like a missing value. That is often intended, so syzygy check only mentions it in its verdict.",
    .safe = "Select only rows that new code cannot have written.",
    .fires = {{.sql = "-- syzygy:stage post_deploy\nUPDATE orders SET state = 'new' WHERE state = 'open'",
               .seen = "SELECT count(*) = 0 FROM orders WHERE state = 'open'"}},
    .silent = {{.sql = "-- syzygy:stage pre_deploy\nUPDATE orders SET state = 'new' WHERE state = 'open'"}},
    .check = check_late_data_change,
};

}  // namespace syzygy::migration
