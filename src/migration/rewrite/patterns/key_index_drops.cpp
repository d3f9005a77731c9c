// Removes DROP INDEX IF EXISTS k after DROP CONSTRAINT k, as `supabase db diff` writes them. The index has gone with
// its key, so the drop does nothing in its place. The steps may move it to where the key or its replacement exists,
// and it would fail there, or drop the replacement.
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

// Whether the schema may be wrong about the indexes afterwards: the code is not read, or a DO block may skip it.
bool obscures_indexes(const Action& action, const Analysis& statement) {
  return action.is<op::Opaque, op::Unknown>() || (statement.is_block && is_relation(action.object.kind));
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
  bool changed = false;
  for (const Restated& statement : statements) {
    if (!statement.analysis.is_block && any_action({&statement, 1}, does_nothing)) {
      changed = true;
      std::vector<Restated> parts = divided(draft, statement);
      std::erase_if(parts, [&](const Restated& part) { return any_action({&part, 1}, does_nothing); });
      if (!parts.empty()) parts.front().chunk.before = statement.chunk.before;  // the comments above the list
      kept.insert(kept.end(), parts.begin(), parts.end());
    } else {
      kept.push_back(statement);
    }
    for (const Action& action : statement.analysis.actions) {
      if (drops_key(action, schema))
        tables.insert_or_assign(key_of({ObjectKind::kIndex, action.object.schema, action.part}), action.object);
      if (obscures_indexes(action, statement.analysis)) tables.clear();
    }
    schema.apply(statement.analysis);
  }
  statements = std::move(kept);
  return changed;
}

}  // namespace

const Pattern kKeyIndexDrops{.purpose = "leave out the drop", .apply = remove_key_index_drops, .removes = true};

}  // namespace syzygy::migration
