#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

bool fills_new_table(const Action& action, const Subject& subject) {
  if (!reads_rows(action) || action.object.kind != ObjectKind::kTable || action.temporary) return false;
  return creates_new(action) || (action.is<op::Insert>() && subject.is_new(action.object));
}

// Whether old code's later writes to `source` would have changed the copy, and no new trigger forwards them.
bool misses_writes_to(const ObjectName& source, const Action& copy, const Subject& subject) {
  const auto& query = copy.get<op::Query>();
  if (source.kind != ObjectKind::kTable || is_of_catalogue(source) || same_object(source, copy.object)) return false;
  if (subject.is_new(source)) return false;
  const KnownTable* known = subject.schema.table(source);
  const bool looks_up_seed = !query.found_by.empty() && known != nullptr && known->seeded_in != 0;
  if (looks_up_seed || subject.schema.finds_one(source, query.found_by)) return false;
  return !subject.any_nearby([&](const Action& action, const Statement&) {
    return action.object.kind == ObjectKind::kTrigger && !action.is<op::Drop>() && same_object(action.on, source);
  });
}

void check_stale_copy(const Action& action, const Subject& subject, Report& report) {
  if (!fills_new_table(action, subject)) return;
  for (const ObjectName& source : subject.analyses[subject.index].names) {
    if (!misses_writes_to(source, action, subject)) continue;
    return report.add({.message = "fills the new " + describe(action.object) + " from " + describe(source) +
                                  " once, and misses what old code writes afterwards",
                       .holds_after = [copy = action.object](const Schema& after) {
                         return after.exists(copy) && after.use_of(copy) != Use::kTemporary;
                       }});
  }
}

}  // namespace

const Rule kStaleCopy{
    .id = "stale-copy",
    .title = "A new table is filled once, while old code still writes",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question =
                   "May the copy in {object} lack what old code inserts, changes or deletes after this statement?",
               .instead =
                   "keep the copy current with a trigger, or copy the rows in a post_deploy migration, where the copy "
                   "also changes what new code has written, and can overwrite, duplicate or bring back rows",
               .setting = AnsweringSetting::kData,
               .if_no = "if the copy needs old code's later writes",
               .if_yes = "if old code no longer changes the source, or the copy may miss its writes, copy only once, "
                         "before the deployment"},
    .also_ignored_as = {&kCopyLosesWrites},
    .tables = Tables::kAny,
    .when = When::kBeforeDeployment,
    .triggers =
        "Before the deployment, INSERT ... SELECT or CREATE TABLE ... AS fills a new table from a table in use, and "
        "the migration adds no trigger to that table.",
    .why = "What old code inserts, changes or deletes afterwards never reaches the new table.",
    .safe =
        "Keep the copy current with a trigger. Or copy the rows in a post_deploy migration, where the copy also "
        "changes what new code has written, and can overwrite, duplicate or bring back rows.",
    .fires = {{.sql = "CREATE TABLE contacts AS SELECT id, name FROM customers",
               .seen = "WITH w AS (INSERT INTO customers VALUES (1001, 'new') RETURNING id) "
                       "SELECT 1 / count(*) FROM w WHERE id NOT IN (SELECT id FROM contacts)"}},
    .silent = {{.sql = "CREATE TABLE days AS SELECT generate_series(1, 7) AS day"},
               {.sql = R"sql(CREATE TABLE work AS SELECT id FROM customers;
DROP TABLE work)sql"}},
    .check = check_stale_copy,
};

}  // namespace syzygy::migration
