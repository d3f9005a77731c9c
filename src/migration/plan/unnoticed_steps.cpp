#include "migration/plan/unnoticed_steps.h"

#include <algorithm>

#include "migration/schema/replay.h"

namespace syzygy::migration {

std::optional<TouchedIndexes> indexes_if_unnoticed(const PlannedStep& step) {
  if (!step.tool_id.empty()) return std::nullopt;
  TouchedIndexes touched;
  bool validates = false;
  for (const Analysis& analysis : step.analyses.distinct()) {
    for (const Action& action : analysis.actions) {
      const auto* const setting = action.as<op::Set>();
      if (setting != nullptr && setting->name.ends_with("_timeout")) continue;
      // A NOT VALID constraint has checked every write since it was added. One that is NOT ENFORCED has not.
      if (const auto* const validation = action.as<op::ValidateConstraint>()) {
        if (validation->enforces) return std::nullopt;
        validates = true;
        continue;
      }
      if (action.object.kind != ObjectKind::kIndex) return std::nullopt;
      if (const auto* const index = action.as<op::CreateIndex>()) {
        if (index->kind != ConstraintKind::kNone) return std::nullopt;
        touched.created.insert(action.object.name);
      } else if (action.is<op::Drop, op::RenameObject>()) {
        touched.taken.push_back({action.object, touched.created.contains(action.object.name)});
        if (action.is<op::RenameObject>()) touched.created.insert(new_name_of(action));
      } else {
        return std::nullopt;
      }
    }
  }
  if (!validates && touched.taken.empty() && touched.created.empty()) return std::nullopt;
  return touched;
}

bool is_unnoticed(const PlannedStep& step, const std::vector<Migration>& directory) {
  const auto touched = indexes_if_unnoticed(step);
  if (!touched || touched->taken.empty()) return touched.has_value();
  Schema before;
  for (const Migration& earlier : directory) {
    if (earlier.id == step.step.id) break;
    replay(Dialect::kPostgres, statements_of(Dialect::kPostgres, earlier.up), before);
  }
  return std::ranges::all_of(touched->taken, [&](const TakenIndex& taken) {
    const KnownIndex* const known = before.index(taken.name);
    return known != nullptr ? !known->unique : taken.may_be_missing;
  });
}

}  // namespace syzygy::migration
