// Removes DROP INDEX IF EXISTS k after DROP CONSTRAINT k, as `supabase db diff` writes them. The index has gone with
// its key, so the statement does nothing in its place. Anywhere else it would fail, or drop the key's replacement.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "migration/rewrite/patterns/patterns.h"

namespace syzygy::migration {
namespace {

bool drops_index_if_exists(const Action& action) {
  return action.if_exists && action.is<op::Drop>() && action.object.kind == ObjectKind::kIndex;
}

// `before` is the schema before the action's statement.
bool drops_key(const Action& action, const Schema& before) {
  if (!action.is<op::DropConstraint>()) return false;
  const auto dropped = before.dependent(action.object, action.part);
  return dropped && dropped->is_constraint && dropped->is_unique();
}

Result<bool> remove_key_index_drops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  if (!any_action(statements, drops_index_if_exists)) return false;
  Schema schema = draft.schema;
  std::map<std::string, ObjectName> tables;  // of the dropped keys, by key_of() their indexes
  const auto does_nothing = [&](const Action& action) {
    const auto table = tables.find(key_of(action.object));
    if (!drops_index_if_exists(action) || table == tables.end()) return false;
    return !schema.exists(action.object) && !schema.dependent(table->second, action.object.name);
  };
  std::vector<Restated> kept;
  for (const Restated& statement : statements) {
    const Analysis& analysis = statement.analysis;
    for (const Action& action : analysis.actions) {
      if (drops_key(action, schema))
        tables.insert_or_assign(key_of({ObjectKind::kIndex, action.object.schema, action.part}), action.object);
    }
    if (analysis.is_block) tables.clear();  // its code may give the name to another index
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
