// locked_archive.h - the lock that the rule about drops requires for a backup, for the rules about locks. Their advice
// to divide the transaction would lose writes there. Pure.
#pragma once

#include <algorithm>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// Whether the statement at that index is an explicit ACCESS EXCLUSIVE lock in a post-deploy migration, which then
// copies the table into a new one.
inline bool locks_for_archive(const Subject& subject, std::size_t index, const ObjectName& table) {
  const auto is_table = [&](const ObjectName& name) { return same_object(name, table); };
  const auto locks_it = [&](const Action& action) {
    return action.is<op::Lock>() && action.get<op::Lock>().mode == LockMode::kAccessExclusive &&
           is_table(action.object);
  };
  const auto copies_it = [&](const Analysis& analysis) {
    const Action& copy = analysis.actions.front();
    const auto creates_it = [&](const Action& action, const Statement&) {
      return action.is<op::CreateTable>() && same_object(action.object, copy.object);
    };
    return copy.is<op::CreateTable, op::Insert>() && reads_rows(copy) &&
           std::ranges::any_of(analysis.names, is_table) && subject.any_nearby(creates_it);
  };
  return subject.script.stage == Stage::kPostDeploy && std::ranges::any_of(subject.analyses[index].actions, locks_it) &&
         std::ranges::any_of(subject.analyses.subspan(index), copies_it);
}

// Whether the current statement uses a table that its transaction has locked in that way.
inline bool is_under_archive_lock(const Subject& subject) {
  return subject.held == LockMode::kAccessExclusive &&
         std::ranges::any_of(subject.analyses[subject.index].names, [&](const ObjectName& name) {
           return locks_for_archive(subject, subject.held_since, name);
         });
}

}  // namespace syzygy::migration
