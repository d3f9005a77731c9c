// Removes DROP INDEX before the drop of the index's materialized view, which takes the index with it. The view's
// successor can then have an index of the same name.
#include <algorithm>
#include <vector>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rules/common/messages.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

using Position = std::vector<Restated>::const_iterator;

// Whether the next statement that may notice the index drops its view.
bool goes_with_view(const Schema& schema, const Action& drop, Position next, Position end) {
  const KnownIndex* index = drops(drop, ObjectKind::kIndex) ? schema.index(drop.object) : nullptr;
  if (index == nullptr || schema.kind_of(index->table) != ObjectKind::kMaterializedView) return false;
  const std::vector<std::string> names{index->name.name, index->table.name};
  const auto user = std::find_if(next, end, [&](const Restated& later) {
    return has_any_name(later.statement.text, names) || std::ranges::any_of(later.analysis.actions, runs_unknown_code);
  });
  return user != end && !user->analysis.is_block &&
         std::ranges::any_of(user->analysis.actions, [&](const Action& action) {
           return drops(action, ObjectKind::kMaterializedView) && same_object(action.object, index->table);
         });
}

Result<bool> remove_view_index_drops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  const std::size_t count = statements.size();
  for (std::size_t i = count; i-- > 0;) {
    const auto drop = statements.cbegin() + static_cast<std::ptrdiff_t>(i);
    const auto is_needless = [&](const Action& action) {
      return goes_with_view(draft.directory, action, drop + 1, statements.cend());
    };
    if (!drop->piece && !drop->analysis.is_block && std::ranges::all_of(drop->analysis.actions, is_needless))
      statements.erase(drop);
  }
  return statements.size() < count;
}

}  // namespace

const Pattern kViewIndexDrops{.purpose = "leave out the drop", .apply = remove_view_index_drops, .removes = true};

}  // namespace syzygy::migration
