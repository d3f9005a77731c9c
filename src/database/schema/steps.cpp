#include "schema/steps.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "migration/plan/applied_steps.h"
#include "migration/source/order.h"

namespace syzygy::schema {
namespace {

// "R__views@" of "R__views@5d41402abc4b"; empty for a numbered migration.
std::string repeatable_name(const StepId& id) {
  return migration::has_number(id) ? "" : id.value.substr(0, id.value.rfind('@') + 1);
}

std::unexpected<Error> not_in_directory(const StepId& id) {
  return failure(ErrorCode::kFailedPrecondition, "STEP_UNKNOWN",
                 "migration " + id.value +
                     " is applied, but is not in this directory, so the expected schema is unknown. Run this command "
                     "in a checkout that has it",
                 {{"id", id.value}});
}

std::unexpected<Error> changed_since_applied(const migration::Migration& file, const migration::CommandFlags& flags) {
  return failure(ErrorCode::kFailedPrecondition, "STEP_CHANGED",
                 file.up.path + " has changed since it was applied, so the expected schema is unknown. Restore the " +
                     "file, or accept the change: " +
                     migration::suggest(migration::suggested::kHistoryAccept, flags, {file.id.value}),
                 {{"id", file.id.value}, {"file", file.up.path}});
}

// The files of the applied migrations, with the position of each in the history.
Result<std::map<const migration::Migration*, std::size_t>> applied_files(
    const Directory& directory, const std::vector<migration::AppliedStep>& applied,
    const migration::CommandFlags& flags) {
  const migration::DirectoryOrder order(directory);
  std::map<const migration::Migration*, std::size_t> positions;
  std::set<std::string> later_repeatables;
  for (std::size_t i = applied.size(); i-- > 0;) {
    const migration::AppliedStep& step = applied[i];
    const std::string repeatable = repeatable_name(step.id);
    if (!repeatable.empty() && !later_repeatables.insert(repeatable).second) continue;
    const migration::Migration* file = order.find(step.id);
    if (file == nullptr) {
      const bool squashed =
          repeatable.empty() && positions.contains(directory.data()) && order.precedes(step.id, directory.front().id);
      if (squashed) continue;
      return not_in_directory(step.id);
    }
    if (!step.content.empty() && !file->up.cannot_run && !migration::same_file(step.content, file->up.content)) {
      return changed_since_applied(*file, flags);
    }
    positions.emplace(file, i);
  }
  return positions;
}

}  // namespace

Result<Steps> pending_steps(const Directory& directory, const std::vector<migration::AppliedStep>& applied,
                            const migration::PlanRequest& request) {
  if (directory.empty()) return Steps{};
  auto plan = SYZYGY_TRY(migration::make_plan(directory, applied, for_both_stages(request)));
  return std::move(plan.steps);
}

Result<Steps> steps_of_history(const Directory& directory, const std::vector<migration::AppliedStep>& applied,
                               const migration::PlanRequest& request) {
  SYZYGY_TRY(migration::check_steps(directory, applied, request.command_flags));
  const auto positions = SYZYGY_TRY(applied_files(directory, applied, request.command_flags));
  Directory files;
  std::map<std::string, std::size_t> position_of_id;
  for (const auto& [file, position] : positions) {
    files.push_back(*file);
    if (file->step == 0) files.back().steps_file.reset();  // it has no effect where the original was applied
    position_of_id.emplace(file->id.value, position);
  }
  auto steps = SYZYGY_TRY(pending_steps(files, {}, request));
  std::ranges::sort(steps, {},
                    [&](const migration::PlannedStep& step) { return position_of_id.at(step.step.id.value); });
  return steps;
}

Result<migration::PlannedStep> single_step(migration::Migration migration, Direction direction,
                                           const migration::PlanRequest& request) {
  migration::PlanRequest asked = for_both_stages(request);
  std::vector<migration::AppliedStep> applied;
  if (direction == Direction::kDown) {
    asked.revert_to = StepId{"zero"};
    applied.push_back({migration.id, "", Stage::kPreDeploy});
  }
  migration.depends.reset();
  migration.baseline = false;
  const StepId id = migration.id;
  auto plan = SYZYGY_TRY(migration::make_plan({std::move(migration)}, applied, asked));
  if (plan.steps.empty()) {
    return failure(ErrorCode::kFailedPrecondition, "DOWN_MISSING", "migration " + id.value + " cannot be reverted");
  }
  return std::move(plan.steps.front());
}

}  // namespace syzygy::schema
