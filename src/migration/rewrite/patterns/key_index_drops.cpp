// Removes DROP INDEX IF EXISTS k after DROP CONSTRAINT k, as `supabase db diff` writes them. The index has gone with
// its key, so the statement does nothing in its place. Anywhere else it would fail, or drop the key's replacement.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/rules/common/messages.h"

namespace syzygy::migration {
namespace {

bool drops_index_if_exists(const Action& action) { return action.if_exists && drops(action, ObjectKind::kIndex); }

// `before` is the schema before the action's statement.
bool drops_key(const Action& action, const Schema& before) {
  if (!action.is<op::DropConstraint>()) return false;
  const auto dropped = before.dependent(action.object, action.part);
  return dropped && dropped->is_constraint && dropped->is_unique();
}

// The history does not list the index of a key, so a search path of several schemas leaves its name unqualified.
bool has_gone_with(const Action& key_drop, const ObjectName& index, const Schema& now) {
  const ObjectName owned{ObjectKind::kIndex, key_drop.object.schema, key_drop.part};
  const bool is_named = index.schema.empty() ? index.name == owned.name : same_object(index, owned);
  return is_named && !now.exists(index) && !now.exists(owned) && !now.dependent(key_drop.object, owned.name);
}

Result<bool> remove_key_index_drops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  if (!any_action(statements, drops_index_if_exists)) return false;
  Schema schema = draft.schema;
  std::multimap<std::string, const Action*> key_drops;  // by the key's name
  const auto does_nothing = [&](const Action& action) {
    const auto [first, last] = key_drops.equal_range(action.object.name);
    return drops_index_if_exists(action) && std::any_of(first, last, [&](const auto& entry) {
             return has_gone_with(*entry.second, action.object, schema);
           });
  };
  std::vector<Restated> kept;
  for (const Restated& statement : statements) {
    const Analysis& analysis = statement.analysis;
    for (const Action& action : analysis.actions) {
      if (drops_key(action, schema)) key_drops.emplace(action.part, &action);
    }
    if (analysis.is_block) key_drops.clear();  // its code may give the name to another index
    if (!std::ranges::all_of(analysis.actions, does_nothing)) kept.push_back(statement);
    schema.apply(analysis);
  }
  if (kept.size() == statements.size()) return false;
  statements = std::move(kept);
  return true;
}

}  // namespace

const Pattern kKeyIndexDrops{.purpose = "leave out the drop", .apply = remove_key_index_drops, .removes = true};

}  // namespace syzygy::migration
