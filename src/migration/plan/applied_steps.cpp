#include "migration/plan/applied_steps.h"

#include <algorithm>
#include <map>

#include "migration/plan/planned_steps.h"
#include "migration/source/amendment.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

std::string abandon_command(const StepId& id, const CommandFlags& flags) {
  return suggest(suggested::kAbandon, flags, {id.value});
}

// `what` has happened to the migration `id`, some of whose steps are applied.
std::unexpected<Error> changed_steps(const Migration& migration, const StepId& id, const std::string& what,
                                     bool half_finished, const CommandFlags& flags) {
  const Script& up = original_of(migration).up;
  const std::string by_hand = suggest(suggested::kAbandon, flags, {id.value, "--by-hand"});
  if (is_amended(up)) {
    const std::string repair =
        half_finished ? "begun the earlier steps. Roll back any release that has them, then take them back: " +
                            abandon_command(id, flags)
                      : "applied the earlier steps, which git log -p shows. Undo them by hand; "
                        "dropped data must come from a backup. Then run: " +
                            by_hand;
    return planning::refuse(
        "STEP_AMENDED",
        up.path + ": migration " + id.value + " was " + amendment_text(up) + ".\nBut this database has " + repair,
        {{"id", id.value}, {"file", up.path}});
  }
  const std::string advice =
      half_finished ? ". Steps that have begun must stay as they are. Restore the migration and its steps file, whose "
                      "remaining steps will then run, or abandon the change first: " +
                          abandon_command(id, flags)
                    : ". Restore the migration and its steps file, which will still run wherever they are pending, and "
                      "make the change in a new migration";
  return planning::refuse("STEP_CHANGED", up.path + ": " + what + advice, {{"id", id.value}, {"file", up.path}});
}

// `row` is a step of `migration`, for which the directory has `step`, or nullptr.
Result<void> check_applied_step(const AppliedStep& row, bool is_last, const Migration& migration, const Migration* step,
                                bool half_finished, const CommandFlags& flags) {
  const StepId id = migration_id(row.id);
  const auto changed = [&](const std::string& what) {
    return changed_steps(migration, id, what, half_finished, flags);
  };
  if (migration.step == 0 && !is_step_of(row.content, migration.up.content)) {
    if (!is_last || migration.up.cannot_run) return {};  // the earlier steps may have run before a correction
    return changed("migration " + id.value + " was changed after this database had applied steps of it");
  }
  if (migration.step == 0) {
    if (!half_finished) return {};
    return planning::refuse("STEPS_MISSING",
                            migration.up.path + ": this database has begun the steps of migration " + id.value +
                                ", so the migration itself must not run, but its steps file is missing. Use a release "
                                "that has " +
                                steps_file_name(migration.up.path, false) +
                                ", and check that the image includes the files *.steps",
                            {{"id", id.value}, {"file", migration.up.path}});
  }
  // The steps that have run may well stay the same when the file is written again.
  if (const std::optional<Error>& refusal = migration.steps_file->refusal; refusal && half_finished)
    return std::unexpected(*refusal);
  if (step == nullptr || !same_file(row.content, step->up.content))
    return changed("step " + row.id.value + " was changed after it was applied");
  if (migration.steps_file->refusal)
    return changed("migration " + id.value + " was changed after this database had applied steps of it");
  return {};
}

}  // namespace

WholeMigrations whole_migrations(const std::vector<AppliedStep>& applied) {
  WholeMigrations whole;
  std::map<StepId, std::size_t, IdOrder> positions;
  for (const AppliedStep& row : applied) {
    const auto step = read_step_checksum(row.content);
    const StepId id = migration_id(row.id);
    const auto [position, is_first] = positions.emplace(id, whole.applied.size());
    if (is_first) whole.applied.push_back({id, step ? "" : row.content, row.stage});
    if (!step) continue;
    // Reverting a pre-deploy step breaks the new release, which the gate must know.
    if (row.stage == Stage::kPreDeploy) whole.applied[position->second].stage = row.stage;
    if (step->number < step->count) {
      whole.half_finished.insert(id);
    } else {
      whole.half_finished.erase(id);
    }
  }
  return whole;
}

std::vector<AppliedStep> with_implied_steps(const std::vector<Migration>& migrations,
                                            std::vector<AppliedStep> applied) {
  if (!has_steps_files(migrations)) return applied;
  const DirectoryOrder order(migrations);
  std::vector<AppliedStep> implied;
  for (AppliedStep& row : applied) {
    const Migration* migration = order.find(row.id);
    if (migration == nullptr || migration->step > 0 || !migration->steps_file) continue;
    if (migration->steps_file->steps.empty() || !same_file(row.content, migration->up.content)) continue;
    const std::vector<GeneratedStep>& steps = migration->steps_file->steps;
    row.content = steps.front().up.content;
    // Without a stage, so that a release that has only the original does not count as lacking them.
    for (std::size_t i = 1; i < steps.size(); ++i)
      implied.push_back({step_id(row.id, i + 1), steps[i].up.content, std::nullopt});
  }
  applied.insert(applied.end(), implied.begin(), implied.end());
  return applied;
}

Result<void> check_steps(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                         const CommandFlags& flags) {
  const auto is_step = [](const AppliedStep& row) { return read_step_checksum(row.content).has_value(); };
  if (!has_steps_files(migrations) && std::ranges::none_of(applied, is_step)) return {};
  const DirectoryOrder order(migrations);
  const WholeMigrations whole = whole_migrations(applied);
  std::map<StepId, const AppliedStep*, IdOrder> last_rows;
  for (const AppliedStep& row : applied) last_rows[migration_id(row.id)] = &row;
  for (const AppliedStep& row : applied) {
    const Migration* migration = is_step(row) ? order.find(migration_id(row.id)) : nullptr;
    if (migration == nullptr) continue;
    const bool half_finished = whole.half_finished.contains(migration->id);
    const bool is_last = last_rows.at(migration->id) == &row;
    SYZYGY_TRY(check_applied_step(row, is_last, *migration, order.find(row.id), half_finished, flags));
  }
  std::set<StepId, IdOrder> begun;
  for (const AppliedStep& row : whole.applied) begun.insert(row.id);
  for (const Migration& migration : migrations) {
    if (!migration.steps_file || begun.contains(migration_id(migration.id))) continue;
    if (const std::optional<Error>& refusal = migration.steps_file->refusal) return std::unexpected(*refusal);
  }
  return {};
}

std::unexpected<Error> cannot_revert_half_finished(const StepId& id, const CommandFlags& flags) {
  return planning::refuse("HALF_FINISHED",
                          "only some steps of migration " + id.value +
                              " are applied, so its down migration cannot run. Apply the remaining steps first, or "
                              "abandon the change: " +
                              abandon_command(id, flags),
                          {{"id", id.value}});
}

}  // namespace syzygy::migration
