#include "migration/rewrite/schedule/late_archives.h"

#include <algorithm>
#include <set>
#include <string>

#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration {
namespace {

struct ArchivedTables {
  std::set<std::string> sources;  // by name
  std::set<std::string> backups;  // by key_of()
};

// Both tables of a foreign key are part of the application's model, which new code needs from its start.
void add_related_tables(const Action& action, std::set<std::string>& tables) {
  if (constraint_kind(action) == ConstraintKind::kForeignKey)
    tables.insert({key_of(action.object), key_of(action.other)});
  for (const Action& part : parts_of(action)) add_related_tables(part, tables);
}

ArchivedTables archived_tables(const SplitDraft& draft) {
  ArchivedTables found;
  std::set<std::string> erased;  // below the current statement, by name
  std::set<std::string> in_model;
  for (std::size_t i = draft.up.last; i-- > draft.up.first;) {
    for (const Action& action : draft.effects[i].actions) {
      if (action.of_rebuild) continue;
      add_related_tables(action, in_model);
      if (takes_away(action) && !action.is<op::Rename, op::DropConstraint, op::DropDefault>())
        erased.insert(action.object.name);
    }
    const Action& copy = draft.effects[i].actions.front();
    const bool is_new = copy.is<op::CreateTable>() || draft.classified[i].actions.front().use != Use::kInUse;
    if (!copy.is<op::CreateTable, op::Insert>() || !is_new || copy.of_rebuild) continue;
    for (const ObjectName& source : references_of(draft.options.dialect, draft.up.statements[i].text).read) {
      if (source.name == copy.object.name || !erased.contains(source.name)) continue;
      found.sources.insert(source.name);
      found.backups.insert(key_of(copy.object));
    }
  }
  for (const std::string& table : in_model) found.backups.erase(table);
  return found;
}

}  // namespace

void keep_archives_late(SplitDraft& draft) {
  if (draft.migration.up.stage != Stage::kPostDeploy) return;
  const ArchivedTables tables = archived_tables(draft);
  const auto belongs = [&](const Action& action) {
    return tables.backups.contains(key_of(action.table())) ||
           (action.is<op::Lock>() && tables.sources.contains(action.object.name));
  };
  for (std::size_t i = draft.up.first; i < draft.up.last && !tables.backups.empty(); ++i) {
    if (std::ranges::any_of(draft.effects[i].actions, belongs))
      draft.up.prepared.try_emplace(i, principal_piece(Stage::kPostDeploy));
  }
}

}  // namespace syzygy::migration
