#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/overloads.h"

namespace syzygy::migration {
namespace {

// Whether the action drops, renames or moves that overload. Only a DROP names its signature.
bool removes_overload(const Action& action, const ObjectName& name, const std::string& signature) {
  return action.object.kind == ObjectKind::kFunction && same_object(action.object, name) && takes_away(action) &&
         (signature_of(action).empty() || signature_of(action) == signature);
}

bool is_removed_before_commit(const ObjectName& name, const Routine& old, const Subject& subject) {
  const auto removes_it = [&](const Action& action) { return removes_overload(action, name, old.signature); };
  for (std::size_t i = subject.index; i < subject.analyses.size(); ++i) {
    if (i > subject.index && !subject.given.in_one_transaction(subject.index, i)) return false;
    if (std::ranges::any_of(subject.analyses[i].actions, removes_it)) return true;
  }
  return false;
}

// A routine that the file has dropped existed beside the other overloads already.
bool only_recreates_routine(const Action& created, const Subject& subject) {
  return subject.any_nearby([&](const Action& drop, const Statement& statement) {
    return statement.offset < subject.statement().offset && drop.is<op::Drop>() && !drop.if_exists &&
           removes_overload(drop, created.object, signature_of(created));
  });
}

// No running code calls an overload that the same migration creates.
bool is_overload_in_use(const ObjectName& name, const Routine& old, const Subject& subject) {
  op::Drop of_old;
  of_old.signature = old.signature;
  return !subject.is_new(name) && subject.schema.use_of(Action(std::move(of_old), name)) == Use::kInUse;
}

void check_ambiguous_call(const Action& action, const Subject& subject, Report& report) {
  if (action.object.kind != ObjectKind::kFunction) return;
  const auto* const created = action.as<op::CreateRoutine>();
  const Routine* renamed = action.is<op::RenameObject, op::SetSchema>() ? subject.schema.routine(action) : nullptr;
  if (created == nullptr && renamed == nullptr) return;
  const Routine added = created != nullptr ? Routine(*created) : *renamed;
  const ObjectName name = name_after(action);
  for (const Routine* old : made_ambiguous_by(added, name, subject.schema)) {
    if (!is_overload_in_use(name, *old, subject) || is_removed_before_commit(name, *old, subject)) continue;
    if (created != nullptr && only_recreates_routine(action, subject)) continue;
    return report.add("adds " + describe(name) + added.signature + " while " + name.name + old->signature +
                      " remains, so a call that fits both fails with \"is not unique\"");
  }
}

constexpr std::string_view kIntegerRoutine =
    "CREATE FUNCTION order_note(wanted int) RETURNS text LANGUAGE sql AS 'SELECT note FROM orders WHERE id = wanted'";

}  // namespace

const Rule kAmbiguousCall{
    .id = "ambiguous-call",
    .title = "A new overload makes the calls of a function ambiguous",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Do the argument types of every call of {object}, in both releases, fit only one overload?",
               .instead =
                   "drop the old overload directly above this statement, so that one transaction replaces the routine, "
                   "or give the new one another name",
               .only_check_stops = true,
               .if_no = "if a call has an untyped parameter or a quoted literal, or omits a default",
               .if_yes = "if every call fits only one overload, let both exist"},
    .tables = Tables::kAny,
    .despite_stage = true,
    .triggers =
        "A function or procedure gets an overload that PostgreSQL cannot tell from an existing one when a call leaves "
        "an argument untyped or relies on a default, and the same transaction does not drop the existing one. A stage "
        "does not answer the question.",
    .why =
        "Many drivers send parameters without a type. Such calls of both releases fail for as long as both overloads "
        "exist, so dropping the old one after the deployment comes too late.",
    .safe = R"sql(-- in one transaction, before the deployment if old code's calls also fit the new function
-- syzygy:stage pre_deploy
DROP FUNCTION order_note(int);
CREATE FUNCTION order_note(wanted bigint) RETURNS text LANGUAGE sql AS 'SELECT note FROM orders WHERE id = wanted';)sql",
    .fires = {{.sql = "CREATE FUNCTION order_note(wanted bigint) RETURNS text LANGUAGE sql AS 'SELECT NULL::text'",
               .before = kIntegerRoutine,
               .breaks = "SELECT order_note('1')"},
              {.sql = "CREATE FUNCTION order_count(state text DEFAULT NULL) RETURNS int LANGUAGE sql AS 'SELECT 0'",
               .breaks = "SELECT order_count()"}},
    .silent = {{.sql = "CREATE FUNCTION order_note(wanted bigint, cut int) RETURNS int LANGUAGE sql AS 'SELECT cut'",
                .before = kIntegerRoutine},
               {.sql = "CREATE FUNCTION order_note(wanted text) RETURNS text LANGUAGE sql AS 'SELECT wanted'",
                .before = kIntegerRoutine},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE FUNCTION order_note(wanted bigint) RETURNS text LANGUAGE sql AS 'SELECT NULL::text';
DROP FUNCTION order_note(int))sql",
                .before = kIntegerRoutine}},
    .check = check_ambiguous_call,
};

}  // namespace syzygy::migration
