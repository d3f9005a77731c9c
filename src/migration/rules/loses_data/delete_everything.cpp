#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_delete_everything(const Action& action, const Subject&, Report& report) {
  const auto* const deletion = action.as<op::Delete>();
  if (deletion == nullptr || !deletion->whole_table) return;
  report.add("deletes every row of " + describe(action.object));
}

}  // namespace

const Rule kDeleteEverything{
    .id = "delete-everything",
    .title = "Every row is deleted",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kError,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May every row of {object} be lost, including the rows that running code has just written?",
               .instead = "delete only the intended rows, with a WHERE",
               .setting = AnsweringSetting::kSeverity,
               .only_check_stops = true,
               .if_no = "if any row must stay",
               .if_yes = "if every row may be lost, empty the table"},
    .about_meaning = true,
    .sqlite = true,
    .triggers = "DELETE without WHERE on a table in use.",
    .why = "The rows are lost for both old and new code, and a down migration cannot restore them.",
    .safe = "Select the rows: DELETE FROM orders WHERE state = 'void';",
    .fires = {{.sql = "DELETE FROM orders", .seen = "SELECT count(*) = 0 FROM orders"}},
    .silent = {{.sql = "DELETE FROM orders WHERE state = 'void'"},
               {.sql = "CREATE TABLE parcels (id bigint); DELETE FROM parcels"}},
    .check = check_delete_everything,
};

}  // namespace syzygy::migration
