#include "migration/rules/common/replaced.h"

#include <algorithm>

#include "migration/effects/operation_traits.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

bool is_view(ObjectKind kind) { return kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView; }

std::string key(ObjectKind kind, const ObjectName& object) {
  return static_cast<char>('A' + static_cast<int>(kind)) + key_of(object);
}

}  // namespace

Given::Given(std::span<const Analysis> migration, bool as_written)
    : transactions_(transactions_of(migration, as_written)) {
  // Names matter only after something is dropped, renamed or moved, possibly in a body.
  bool any_gone = false;
  for (std::size_t i = 0; i < migration.size(); ++i) {
    for (const Action& action : migration[i].actions) {
      privileges_.apply(action);
      if (action.is<op::Drop>() && is_view(action.object.kind)) privileges_.create(action.object);
      any_gone = any_gone || has_unknown_effects(action) || action.is<op::Drop, op::Rename, op::SetSchema>();
      const bool renames = action.is<op::RenameObject>();
      if (!any_gone || (!renames && !action.is<op::Create>())) continue;
      const ObjectName named = name_after(action);
      givers_[key(named.kind, named)].push_back({i, &action});
    }
  }
}

std::optional<Given::Giver> Given::next(std::size_t statement, const ObjectName& object) const {
  std::optional<Giver> first;
  const auto consider = [&](ObjectKind kind) {
    const auto all = givers_.find(key(kind, object));
    if (all == givers_.end()) return;
    const auto found = std::ranges::upper_bound(all->second, statement, {}, &Giver::statement);
    if (found != all->second.end() && (!first || found->statement < first->statement)) first = *found;
  };
  if (!is_view(object.kind)) {
    consider(object.kind);
    return first;
  }
  for (const ObjectKind kind : {ObjectKind::kView, ObjectKind::kMaterializedView, ObjectKind::kTable}) consider(kind);
  return first;
}

bool Subject::any_nearby(const std::function<bool(const Action&, const Statement&)>& matches) const {
  constexpr std::size_t kNearbyMax = 100;  // statements in each direction
  for (std::size_t i = index - std::min(index, kNearbyMax); i < std::min(analyses.size(), index + kNearbyMax); ++i) {
    for (const Action& action : analyses[i].actions) {
      if (matches(action, statements[i])) return true;
    }
  }
  return false;
}

bool is_recreated_later(const ObjectName& object, const Subject& subject) {
  return subject.in_transaction && subject.given.next(subject.index, object).has_value();
}

bool is_named_here(const ObjectName& object, const Subject& subject) { return subject.schema.is_renamed(object); }

}  // namespace syzygy::migration
