#include "history/records.h"

#include <algorithm>

#include "migration/rewrite/write/lineage.h"
#include "migration/source/amendment.h"
#include "migration/source/steps.h"

namespace syzygy::history {

std::vector<KnownStep> known_steps(const std::vector<migration::Migration>& directory) {
  std::vector<KnownStep> steps;
  steps.reserve(directory.size());
  for (const migration::Migration& entry : directory) {
    if (entry.step > 1) continue;
    const migration::Migration& migration = original_of(entry);
    steps.push_back({entry.id, migration.up.content, migration.name, migration.script, migration.checksum,
                     migration.statements, migration.repeatable, migration.text_order});
    if (migration.records_text && !migration.up.cannot_run) steps.back().text = migration.up.text;
    steps.back().captured = migration.up.captured;
    steps.back().backfill = migration.up.backfill.has_value();
    if (entry.steps_file) {
      for (const migration::GeneratedStep& step : entry.steps_file->steps) steps.back().undos.push_back(step.undo);
    }
    steps.back().amended = migration::is_amended(migration.up);
    const auto lineage =
        migration.up.captured.records.empty() ? std::nullopt : migration::lineage_of(migration.up.text);
    if (!lineage) continue;
    steps.back().split_into = lineage->parts;
    std::erase_if(steps.back().split_into, [&](const StepId& id) { return same_id(id, migration.id); });
  }
  return steps;
}

bool is_done(const Snapshot& snapshot, const Step& step) {
  const auto same = [&](const AppliedRow& row) { return same_id(row.step.id, step.id); };
  const bool up = step.direction == Direction::kUp;
  if (std::ranges::any_of(snapshot.applied, same)) return up;
  const auto backfill = std::ranges::find_if(snapshot.backfills,
                                             [&](const BackfillRecord& one) { return same_id(one.step.id, step.id); });
  if (backfill == snapshot.backfills.end()) return !up;
  return up && backfill->background && backfill->step.content == step.content;
}

std::optional<std::size_t> rows_up_to(const Snapshot& snapshot, const StepId& at) {
  if (at.value == "zero") return 0;
  const bool is_first_step = at.value.ends_with(std::string(migration::kStepInfix) + "1");
  for (std::size_t count = snapshot.applied.size(); count > 0; --count) {
    const StepId& id = snapshot.applied[count - 1].step.id;
    if (is_first_step ? same_id(id, migration::migration_id(at)) : migration::belongs_to(id, at)) return count;
  }
  return std::nullopt;
}

std::vector<migration::AppliedStep> applied_steps(const Snapshot& snapshot) {
  std::vector<migration::AppliedStep> steps;
  steps.reserve(snapshot.applied.size());
  for (const AppliedRow& row : snapshot.applied) steps.push_back(row.step);
  for (const BackfillRecord& backfill : snapshot.backfills) {
    if (backfill.background) steps.push_back({backfill.step.id, backfill.step.content, backfill.step.stage});
  }
  return steps;
}

std::vector<migration::IncompleteBackfill> incomplete_backfills(const Snapshot& snapshot) {
  std::vector<migration::IncompleteBackfill> backfills;
  for (const BackfillRecord& record : snapshot.backfills) backfills.push_back(record.for_planner());
  return backfills;
}

}  // namespace syzygy::history
