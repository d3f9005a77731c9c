#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/source/orm_facts.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

bool changes_column_type(const Action& action, const Subject& subject) {
  const auto* const changed = action.as<op::AlterColumnType>();
  if (changed == nullptr || action.object.kind != ObjectKind::kTable) return false;
  if (subject.schema.use_of_column(action.object, action.part) == Use::kNew) return false;
  const KnownColumn* known = subject.schema.column(action.object, action.part);
  const bool is_authors = origin_of(subject.dialect, subject.script.text) == FileOrigin::kAuthor;
  if (known != nullptr && is_authors && subject.is_of_release(known->since)) return false;
  return known == nullptr || known->type != changed->type || known->collation.value_or("") != changed->collation;
}

bool changes_function_result(const Action& action, const Subject& subject) {
  const Routine* old = drops(action, ObjectKind::kFunction) ? subject.schema.routine(action) : nullptr;
  if (old == nullptr) return false;
  const auto again = subject.given.next(subject.index, action.object);
  const auto* const created = again ? again->action->as<op::CreateRoutine>() : nullptr;
  return created != nullptr && created->signature == old->signature && created->returns != old->returns;
}

void check_prepared_result_type(const Action& action, const Subject& subject, Report& report) {
  if (facts_of(subject.orm).survives_new_result_type) return;
  if (action.is<op::RenameColumn>() && is_split_helper(action.part)) {  // the converted copy takes the column's name
    report.add("changes the type of column " + new_name_of(action) + " of " + describe(action.object) +
               ", so prepared statements that return it fail");
  } else if (changes_column_type(action, subject)) {
    report.add("changes the type of " + part_of(action) + ", so prepared statements that return it fail");
  } else if (changes_function_result(action, subject)) {
    report.add("changes the result type of " + describe(action.object) +
               ", so prepared statements that return it fail");
  }
}

}  // namespace

const Rule kPreparedResultType{
    .id = "prepared-result-type",
    .title = "A result type changes under prepared statements",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Can the application recover when its prepared statements on {object} fail with \"cached "
                           "plan must not change result type\"?",
               .instead = "add the changed column or function under a new name, copy any values with an UPDATE, and "
                          "drop the old one",
               .setting = AnsweringSetting::kSeverity,
               .only_check_stops = true,
               .changes_model = true,
               .if_no = "to avoid every error",
               .if_yes = "if the driver prepares nothing or retries, or you reconnect the application after the "
                         "migration, accept that those statements fail until they are prepared again (binary COPY "
                         "needs a reconnect)"},
    .about_meaning = true,
    .despite_stage = true,
    .triggers =
        "ALTER COLUMN ... TYPE on a table in use, including a longer varchar or another collation, and the swap that "
        "split writes for it; or a function that is recreated with another result type.",
    .why =
        "A statement that was prepared earlier and returns the value fails with \"cached plan must not change result "
        "type\" until it is prepared again. Many drivers and connection poolers prepare statements automatically. A "
        "prepared SELECT * also fails after a column is added or dropped, which this rule does not report. Binary "
        "COPY, such as CopyFrom in pgx, keeps sending the old type, and fails until its connection is replaced, even "
        "if the driver retries other statements.",
    .safe =
        "After the migration, run RECONNECT on PgBouncer, and then recycle the pool from inside the application; "
        "pg_terminate_backend can crash a client or repeat a write. Or make the driver "
        "prepare again after SQLSTATE 0A000. If it already does, or prepares nothing, turn this rule off in "
        "[lint.severity].",
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(70)",
               .breaks = "SELECT state FROM orders",
               .breaks_when = Breaks::kIfPrepared},
              {.sql = R"sql(DROP FUNCTION order_count();
CREATE FUNCTION order_count() RETURNS numeric LANGUAGE sql AS 'SELECT count(*) FROM orders')sql",
               .breaks = "SELECT order_count()",
               .breaks_when = Breaks::kIfPrepared}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(20)"},
               {.sql = R"sql(ALTER TABLE orders ADD COLUMN channel varchar(10);
ALTER TABLE orders ALTER COLUMN channel TYPE text)sql"},
               {.sql = R"sql(DROP FUNCTION order_count();
CREATE FUNCTION order_count() RETURNS bigint LANGUAGE sql AS 'SELECT 1::bigint')sql"}},
    .check = check_prepared_result_type,
};

}  // namespace syzygy::migration
