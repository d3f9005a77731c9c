#include "history/records.h"

#include <algorithm>

namespace syzygy::migration {

std::vector<KnownStep> known_steps(const std::vector<Migration>& directory) {
  std::vector<KnownStep> steps;
  steps.reserve(directory.size());
  for (const Migration& migration : directory) {
    steps.push_back({migration.id, migration.up.content, migration.name, migration.script, migration.checksum,
                     migration.statements, migration.repeatable, migration.text_order});
    if (migration.records_text && !migration.up.cannot_run) steps.back().text = migration.up.text;
  }
  return steps;
}

bool is_done(const Snapshot& snapshot, const Step& step) {
  const auto same = [&](const AppliedRow& row) { return same_id(row.step.id, step.id); };
  return std::ranges::any_of(snapshot.applied, same) == (step.direction == Direction::kUp);
}

std::vector<AppliedStep> applied_steps(const Snapshot& snapshot) {
  std::vector<AppliedStep> steps;
  steps.reserve(snapshot.applied.size());
  for (const AppliedRow& row : snapshot.applied) steps.push_back(row.step);
  return steps;
}

}  // namespace syzygy::migration
