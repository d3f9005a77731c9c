#include "applier/statements.h"

#include <algorithm>
#include <set>
#include <span>

#include "applier/repeat.h"
#include "migration/effects/effects.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::applier {
namespace {

std::span<const migration::Action> actions_of(const migration::PlannedStep& step, std::size_t index) {
  if (index >= step.analyses.size()) return {};
  return step.analyses[index].actions;
}

bool sets(const migration::PlannedStep& step, std::size_t index, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(actions_of(step, index), [&](const migration::Action& action) {
    return std::ranges::any_of(names, [&](std::string_view name) { return migration::sets(action, name); });
  });
}

bool begins_with(const migration::PlannedStep& step, std::size_t index, std::string_view word) {
  return index < step.statements.size() &&
         migration::begins_with(migration::Dialect::kPostgres, step.statements[index].text, {word});
}

}  // namespace

db::LockRequest lock_request(const migration::PlannedStep& step, std::size_t from, std::size_t end) {
  db::LockRequest request;
  std::set<migration::TableLock> taken;
  migration::Schema routines;  // that the step defines, and may call
  for (std::size_t i = from; i < std::min(end, step.analyses.size()); ++i) {
    const migration::Analysis& analysis = step.analyses[i];
    const bool resets = std::ranges::any_of(analysis.actions, &migration::Action::is<migration::op::ResetAll>);
    if (resets || sets(step, i, {"search_path"})) {
      if (!is_setting(step, i)) break;  // the later names cannot be resolved in advance
      request.settings.push_back(step.statements[i].text);
      taken.clear();
    }
    // Locks that cannot be predicted are left to the statement's lock timeout.
    migration::Effects its = at_least(effects(analysis, routines, {}));
    for (migration::TableLock& lock : its.locks) {
      if (taken.insert(lock).second) request.wanted.push_back({std::move(lock), i, request.settings.size()});
    }
    if (analysis.actions.front().is<migration::op::CreateRoutine>()) routines.apply(analysis);
  }
  return request;
}

bool sets_transaction(const migration::PlannedStep& step, std::size_t index) {
  return sets(step, index, {"TRANSACTION", "TRANSACTION SNAPSHOT", "transaction_isolation", "transaction_deferrable"});
}

std::size_t prelude_end(const migration::PlannedStep& step) {
  std::size_t end = 0;
  bool needed = false;
  for (; is_lock(step, end) || (is_setting(step, end) && !begins_with(step, end, "SELECT")); ++end) {
    needed = needed || sets_transaction(step, end);
  }
  return needed ? end : 0;
}

std::vector<db::Submitted> prelude_of(const migration::PlannedStep& step) {
  std::vector<db::Submitted> prelude;
  for (std::size_t i = 0, end = prelude_end(step); i < end; ++i) {
    // The fence is checked as the role that logged in.
    if (!sets(step, i, {"role", "session_authorization"})) prelude.push_back({step.statements[i].text, i});
  }
  return prelude;
}

bool sets_lock_timeout(const migration::PlannedStep& step, std::size_t index) {
  return sets(step, index, {"lock_timeout"});
}

bool is_lock(const migration::PlannedStep& step, std::size_t index) { return begins_with(step, index, "LOCK"); }

bool only_adds_columns(const migration::PlannedStep& step, std::size_t index) {
  const auto actions = actions_of(step, index);
  return !actions.empty() && std::ranges::all_of(actions, &migration::Action::is<migration::op::AddColumn>);
}

bool does_work(const migration::PlannedStep& step, std::size_t index) {
  return std::ranges::any_of(actions_of(step, index), [](const migration::Action& action) {
    return !action.is<migration::op::Session, migration::op::Savepoint, migration::op::Begin, migration::op::Commit>();
  });
}

bool sets_syntax(const migration::PlannedStep& step, std::size_t index) {
  return sets(step, index, {"client_encoding", "standard_conforming_strings"});
}

bool changes_syntax(const migration::PlannedStep& step) {
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    if (!sets_syntax(step, i)) continue;
    const auto* const set = actions_of(step, i).back().as<migration::op::Set>();
    if (set == nullptr || (set->value != "UTF8" && set->value != "on")) return true;
  }
  return false;
}

bool changes_session(const migration::PlannedStep& step) {
  return std::ranges::any_of(step.analyses.distinct(), [](const migration::Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, &migration::Action::is<migration::op::Session>);
  });
}

}  // namespace syzygy::applier
