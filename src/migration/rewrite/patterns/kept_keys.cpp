// Prisma drops the keys of a column whose type it changes, and adds them again. They can follow the column instead.
#include <algorithm>
#include <set>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

using Restatement = std::vector<Restated>;

template <class Matches>
std::vector<const Action*> actions_where(const Restatement& statements, const Matches& matches) {
  std::vector<const Action*> found;
  for (const Restated& one : statements) {
    for (const Action& action : one.analysis.actions) {
      if (matches(action)) found.push_back(&action);
    }
  }
  return found;
}

bool is_same_key(const Dependent& a, const Dependent& b) {
  return a.kind == b.kind && a.key == b.key && a.body && a.body == b.body && a.referenced == b.referenced &&
         same_object(a.other, b.other);
}

std::set<const Action*> needless_key_changes(const SplitDraft& draft, const Restatement& statements) {
  const auto rewrites = actions_where(statements, [&](const Action& action) {
    return action.is<op::AlterColumnType>() && type_work(draft.schema, action, false) == TypeWork::kRewrite;
  });
  const auto drops = actions_where(statements, [](const Action& action) { return action.is<op::DropConstraint>(); });
  if (rewrites.empty() || drops.empty()) return {};
  Schema after = draft.schema;
  for (const Restated& one : statements) after.apply(one.analysis);
  std::set<const Action*> needless;
  for (const Action* drop : drops) {
    const auto was = draft.schema.dependent(drop->object, drop->part);
    const auto is = after.dependent(drop->object, drop->part);
    const KnownConstraint* known = draft.schema.constraint(drop->object, drop->part);
    if (!was || !is || known == nullptr || !known->valid || !is_same_key(*was, *is)) continue;
    if (std::ranges::none_of(rewrites, [&](const Action* change) { return was->uses(change->object, change->part); }))
      continue;
    const auto adds = actions_where(statements, [&](const Action& action) {
      return action.is<op::AddConstraint>() && was->is_called(action.object, action.part);
    });
    if (adds.size() == 1 && !adds.front()->get<op::AddConstraint>().not_valid) needless.insert({drop, adds.front()});
  }
  return needless;
}

bool may_need_absent_key(const Action& action) {
  return may_change_rows(action) || has_unknown_effects(action) || action.is<op::Rename, op::DropColumn>() ||
         action.cascade;
}

Result<bool> keep_keys(const SplitDraft& draft, Restatement& statements, PatternReport& report) {
  const std::set<const Action*> needless = needless_key_changes(draft, statements);
  if (needless.empty()) return false;
  if (any_action(statements, may_need_absent_key)) {
    for (const Restated& one : statements) {
      if (any_action({&one, 1}, [&](const Action& action) { return needless.contains(&action); }))
        report.decline(one, "another statement may need it to be absent");
    }
    return false;
  }
  Restatement kept;
  for (const Restated& one : statements) {
    const std::vector<const Action*> actions = in_order(one.analysis);
    if (std::ranges::none_of(actions, [&](const Action* action) { return needless.contains(action); })) {
      kept.push_back(one);
      continue;
    }
    if (command_count(one.statement.text) != actions.size()) return false;
    const std::size_t first = kept.size();
    for (const Action* action : actions) {
      if (!needless.contains(action)) kept.push_back(restated_alone(draft, one, *action));
    }
    if (first < kept.size()) kept[first].chunk.before = one.chunk.before;
  }
  statements = std::move(kept);
  return true;
}

}  // namespace

const Pattern kKeptKeys{.purpose = "keep the key through the type change", .apply = keep_keys, .removes = true};

}  // namespace syzygy::migration
