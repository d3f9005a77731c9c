#include "migration/rules/replaced.h"

#include <algorithm>

namespace syzygy {
namespace {

bool is_view(ObjectKind kind) { return kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView; }

std::string key(ObjectKind kind, const ObjectName& object) {
  return static_cast<char>('A' + static_cast<int>(kind)) + key_of(object);
}

}  // namespace

Given::Given(std::span<const Analysis> migration) {
  // Only needed if something is dropped, renamed or moved, possibly in a body.
  const auto goes = [](const Action& action) {
    return action.kind == ActionKind::kDrop || action.kind == ActionKind::kRename ||
           action.kind == ActionKind::kSetSchema || action.kind == ActionKind::kOpaque;
  };
  if (std::ranges::none_of(migration, [&](const Analysis& one) { return std::ranges::any_of(one.actions, goes); })) {
    return;
  }
  for (std::size_t i = 0; i < migration.size(); ++i) {
    for (const Action& action : migration[i].actions) {
      const bool renames = action.kind == ActionKind::kRename && action.part.empty();
      if (!renames && action.kind != ActionKind::kCreate && action.kind != ActionKind::kReplace) continue;
      ObjectName named = action.object;
      if (renames) named.name = action.new_name;
      last_.insert_or_assign(key(named.kind, named), i);
    }
  }
}

bool Given::behind(std::size_t statement, const ObjectName& object) const {
  const auto has = [&](ObjectKind kind) {
    const auto found = last_.find(key(kind, object));
    return found != last_.end() && found->second > statement;
  };
  if (!is_view(object.kind)) return has(object.kind);
  return has(ObjectKind::kView) || has(ObjectKind::kMaterializedView) || has(ObjectKind::kTable);
}

bool is_recreated_later(const ObjectName& object, const Subject& subject) {
  return subject.in_transaction && subject.given.behind(subject.index, object);
}

bool is_named_here(const ObjectName& object, const Subject& subject) { return subject.schema.is_renamed(object); }

}  // namespace syzygy
