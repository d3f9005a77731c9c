#include "base/join.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// One ignore comment answers for the whole statement, so only its first table gets a finding.
void check_truncate(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::Truncate>()) return;
  const Analysis& statement = subject.analyses[subject.index];
  std::vector<std::string> tables;
  for (const Action& other : statement.actions) {
    const bool is_listed = !statement.is_block || other.position == action.position;
    if (!other.is<op::Truncate>() || subject.is_new(other.object) || !is_listed) continue;
    if (tables.empty() && other.object != action.object) return;
    tables.push_back(sql_name(other.object));
  }
  Report::Entry entry{"empties " + describe(action.object)};
  if (action.cascade) entry.message += " and every table that references it";
  if (tables.size() > 1) {
    entry.message += ", and the other tables in its list";
    entry.objects = "tables " + join_text(tables, ", ");
  }
  report.add(std::move(entry));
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
