#include "migration/rules/common/shared_commit.h"

#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

constexpr int kCodeDepth = 2;  // a routine's body, and its dynamic SQL

// Whether the action creates a trigger on a table that the current statement uses, or replaces such a trigger's
// function.
bool sets_up_trigger(const Action& action, const Subject& subject) {
  const auto watches = [&](const ObjectName& table) {
    if (action.is<op::CreateTrigger>()) return same_object(action.on, table) && !subject.is_new(table);
    const auto runs_it = [&](const KnownTrigger* trigger) {
      return same_object(trigger->definition.function, action.object);
    };
    return is_trigger_function(action) && std::ranges::any_of(subject.schema.triggers().of(table), runs_it);
  };
  return std::ranges::any_of(subject.analyses[subject.index].names, watches);
}

}  // namespace

std::string advice_for_shared_commit(const Subject& subject) {
  const Action& change = subject.analyses[subject.index].actions.front();
  if (!change.is<op::Write, op::CreateTableAs>()) return {};
  const Action* trigger = nullptr;
  const Action* code = nullptr;
  const auto relies_on_it = [&](const Action& action, const Statement& statement) {
    const auto index = static_cast<std::size_t>(&statement - subject.statements.data());
    if (!subject.given.in_one_transaction(subject.index, index)) return false;
    if (index > subject.index && sets_up_trigger(action, subject)) trigger = &action;
    const bool replaces_code = action.is<op::CreateRoutine, op::CreateView>() && !is_trigger_function(action) &&
                               subject.schema.exists(action.object) && !subject.is_new(action.object);
    if (replaces_code && has_any_name(statement.text, {&change.object.name, 1}, kCodeDepth)) code = &action;
    return trigger != nullptr || code != nullptr;
  };
  if (!subject.any_nearby(relies_on_it)) return {};
  if (trigger != nullptr && fills_own_columns(change, subject)) {
    return "If " + describe(trigger->object) +
           " computes the same values, keep the column and the trigger in this migration, and move only the UPDATE to "
           "a later one with the same stage and -- syzygy:backfill. The UPDATE then fires the trigger. A fill that "
           "commits before the trigger exists misses the writes in between.";
  }
  return "Keep this statement in one transaction with " + describe((trigger != nullptr ? trigger : code)->object) +
         ", and apply the migration when traffic is low. If they commit separately, the application can use the rows "
         "in between.";
}

}  // namespace syzygy::migration
