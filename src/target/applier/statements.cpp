#include "applier/statements.h"

#include <algorithm>
#include <set>
#include <span>

#include "applier/repeat.h"
#include "db/quote.h"
#include "migration/sql/lexer.h"

namespace syzygy::applier {
namespace {

std::span<const migration::Action> actions_of(const migration::PlannedStep& step, std::size_t index) {
  if (index >= step.analyses.size()) return {};
  return step.analyses[index].actions;
}

bool sets(const migration::PlannedStep& step, std::size_t index, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(actions_of(step, index), [&](const migration::Action& action) {
    return action.kind == migration::ActionKind::kSession && std::ranges::find(names, action.setting) != names.end();
  });
}

bool has_word(std::string_view statement, std::string_view word) {
  migration::Lexer lexer(migration::Dialect::kPostgres, statement);
  while (const auto token = lexer.next_visible()) {
    if (token->is(word)) return true;
  }
  return false;
}

bool begins_with(const migration::PlannedStep& step, std::size_t index, std::string_view word) {
  if (index >= step.statements.size()) return false;
  const auto first = migration::Lexer(migration::Dialect::kPostgres, step.statements[index].text).next_visible();
  return first && first->is(word);
}

}  // namespace

db::LockRequest lock_request(const migration::PlannedStep& step, std::size_t from, std::size_t end) {
  db::LockRequest request;
  std::set<db::TableLock> taken;
  for (std::size_t i = from; i < std::min(end, step.analyses.size()); ++i) {
    const bool resets =
        std::ranges::count(actions_of(step, i), migration::ActionDetail::kResetAll, &migration::Action::detail) > 0;
    if (resets || sets(step, i, {"search_path"})) {
      if (!is_setting(step, i)) break;  // the later names cannot be resolved in advance
      request.settings.push_back(step.statements[i].text);
      taken.clear();
    }
    std::vector<db::TableLock> locks = db::table_locks(step.analyses[i]);
    const bool only = !locks.empty() && has_word(step.statements[i].text, "ONLY");
    for (db::TableLock& lock : locks) {
      if (begins_with(step, i, "DO")) lock.certain = {};  // its statements may be conditional
      if (only) lock.certain.partitions = false;
      if (taken.insert(lock).second) request.wanted.push_back({std::move(lock), i, request.settings.size()});
    }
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

bool does_work(const migration::PlannedStep& step, std::size_t index) {
  return std::ranges::any_of(actions_of(step, index), [](const migration::Action& action) {
    return action.kind != migration::ActionKind::kSession && action.kind != migration::ActionKind::kSavepoint &&
           action.kind != migration::ActionKind::kBegin && action.kind != migration::ActionKind::kCommit;
  });
}

bool sets_syntax(const migration::PlannedStep& step, std::size_t index) {
  return sets(step, index, {"client_encoding", "standard_conforming_strings"});
}

bool changes_syntax(const migration::PlannedStep& step) {
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    if (!sets_syntax(step, i)) continue;
    const std::string& value = actions_of(step, i).back().new_name;
    if (value != "UTF8" && value != "on") return true;
  }
  return false;
}

bool changes_session(const migration::PlannedStep& step) {
  return std::ranges::any_of(step.analyses, [](const migration::Analysis& analysis) {
    return std::ranges::find(analysis.actions, migration::ActionKind::kSession, &migration::Action::kind) !=
           analysis.actions.end();
  });
}

std::vector<std::string> changed_tables(const migration::PlannedStep& step, std::size_t index) {
  std::vector<std::string> tables;
  for (const migration::Action& action : actions_of(step, index)) {
    const bool changes = action.kind == migration::ActionKind::kUpdate || action.kind == migration::ActionKind::kDelete;
    if (changes && !action.object.name.empty()) tables.push_back(db::quoted_name(action.object));
  }
  return tables;
}

}  // namespace syzygy::applier
