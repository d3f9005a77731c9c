#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_truncate(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::Truncate>()) return;
  report.add("empties " + describe(action.object) + (action.cascade ? " and every table that references it" : ""));
}

}  // namespace

const Rule kTruncate{
    .id = "truncate",
    .aliases = {"ban-truncate-cascade"},
    .title = "A table is emptied",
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
    .triggers = "TRUNCATE of a table in use.",
    .why =
        "The rows are lost for both old and new code. TRUNCATE takes an ACCESS EXCLUSIVE lock, and with CASCADE it "
        "also empties every referencing table.",
    .safe = "Delete the intended rows in batches: DELETE FROM orders WHERE id BETWEEN 1 AND 10000;",
    .fires = {{.sql = "TRUNCATE orders", .seen = "SELECT count(*) = 0 FROM orders"},
              {.sql = "TRUNCATE customers CASCADE", .seen = "SELECT count(*) = 0 FROM customers"}},
    .silent = {{.sql = "CREATE TABLE parcels (id bigint); TRUNCATE parcels"},
               {.sql = "DELETE FROM orders WHERE id = 1"}},
    .check = check_truncate,
};

}  // namespace syzygy::migration
