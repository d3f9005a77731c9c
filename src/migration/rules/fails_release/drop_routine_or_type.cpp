#include "migration/rules/common/messages.h"
#include "migration/rules/common/replaced.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// Whether the transaction has created an overload that takes the routine's calls.
bool is_replaced_by_overload(const Action& drop, const Subject& subject) {
  const Routine* old = drops(drop, ObjectKind::kFunction) ? subject.schema.routine(drop) : nullptr;
  return old != nullptr && subject.any_nearby([&](const Action& action, const Statement& statement) {
    const auto index = static_cast<std::size_t>(&statement - subject.statements.data());
    return action.is<op::CreateRoutine>() && same_object(action.object, drop.object) &&
           signature_of(action) != old->signature && subject.given.in_one_transaction(index, subject.index) &&
           Routine(action.get<op::CreateRoutine>()).shares_calls_with(*old);
  });
}

// No code can call a trigger function, so only its triggers matter.
bool gives_way_to_trigger(const Action& drop, const Subject& subject) {
  const Routine* old = drops(drop, ObjectKind::kFunction) ? subject.schema.routine(drop) : nullptr;
  if (old == nullptr || !old->returns.contains("trigger")) return false;
  return subject.any_nearby([&](const Action& action, const Statement& statement) {
    const auto index = static_cast<std::size_t>(&statement - subject.statements.data());
    return action.is<op::CreateTrigger>() && subject.given.in_one_transaction(index, subject.index);
  });
}

void check_drop_routine_or_type(const Action& action, const Subject& subject, Report& report) {
  const bool ours = drops(action, ObjectKind::kFunction) || drops(action, ObjectKind::kType) ||
                    drops(action, ObjectKind::kDomain) || drops(action, ObjectKind::kSequence) ||
                    drops(action, ObjectKind::kExtension);
  if (!ours) return;
  if (is_recreated_later(action.object, subject) || is_named_here(action.object, subject)) return;
  if (is_replaced_by_overload(action, subject) || gives_way_to_trigger(action, subject)) return;
  report.add("drops " + describe(action.object) + " while old code may still use it");
}

}  // namespace

const Rule kDropRoutineOrType{
    .id = "drop-routine-or-type",
    .title = "A function, type, sequence or extension is dropped while old code uses it",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kMoveLater},
    .when = When::kBeforeDeployment,
    .triggers =
        "DROP FUNCTION, PROCEDURE, TYPE, DOMAIN, SEQUENCE or EXTENSION before the deployment, unless the same "
        "transaction recreates the object, or creates an overload for the same number of arguments. If the migration "
        "renamed it first, rename-routine-or-type reports it instead.",
    .why = "Old code, or a default, trigger or view that it relies on, still calls it or casts to it.",
    .safe = R"sql(-- post_deploy, once no old code is running
DROP FUNCTION order_count();)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
DROP FUNCTION order_count())sql",
               .breaks = "SELECT order_count()"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE OR REPLACE FUNCTION order_count(a int) RETURNS int LANGUAGE sql AS 'SELECT a';
DROP FUNCTION order_count())sql",
               .breaks = "SELECT order_count()"}},
    .silent = {{.sql = "DROP FUNCTION order_count()"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
DROP FUNCTION order_count();
CREATE FUNCTION order_count() RETURNS bigint LANGUAGE sql AS 'SELECT 1::bigint')sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE OR REPLACE FUNCTION half(a int) RETURNS int LANGUAGE sql AS 'SELECT a / 2';
UPDATE customers SET name = half(4)::text WHERE id = 1;
DROP FUNCTION half(int))sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER FUNCTION order_count() RENAME TO old_count;
CREATE FUNCTION order_count() RETURNS bigint LANGUAGE sql AS 'SELECT 2::bigint';
DROP FUNCTION old_count())sql"}},
    .check = check_drop_routine_or_type,
};

}  // namespace syzygy::migration
