#include "migration/plan/applied_steps.h"

#include <algorithm>
#include <map>
#include <utility>

#include "migration/plan/planned_steps.h"
#include "migration/source/amendment.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

// `what` has happened to the migration `id`, some of whose steps are applied.
std::unexpected<Error> changed_steps(const Migration& migration, const StepId& id, const std::string& what,
                                     bool half_finished, const CommandFlags& flags) {
  const Script& up = original_of(migration).up;
  const std::string accept = suggest(suggested::kHistoryAccept, flags, {id.value});
  std::string text;
  if (is_amended(up)) {
    text =
        "migration " + id.value + " was " + amendment_text(up) + ".\nBut this database has " +
        (half_finished
             ? "begun the earlier steps."
             : "applied the earlier steps, which git log -p shows. Unless it matches the new file, change "
               "it by hand. Lost data must come from a backup, unless syzygy dropped lists a copy of it. Then run: " +
                   accept);
  } else if (half_finished) {
    text = what +
           ". Steps that have begun must stay as they are. Restore the migration and its steps file, whose "
           "remaining steps will then run.";
  } else {
    text = what +
           ". Restore the migration and its steps file, which will still run wherever they are pending, and make the "
           "change in a new migration, or, if the database already matches the file, run: " +
           accept;
  }
  auto refusal = planning::refuse(is_amended(up) ? "STEP_AMENDED" : "STEP_CHANGED", up.path + ": " + text,
                                  {{"id", id.value}, {"file", up.path}});
  if (half_finished) refusal.error().metadata.emplace(kHalfFinishedKey, id.value);
  return refusal;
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

// Those of the steps that have run, in order; none if the migration has run as it was written.
std::vector<std::string> applied_checksums(const std::vector<AppliedStep>& applied, const StepId& id) {
  std::vector<std::string> checksums;
  for (const AppliedStep& row : applied) {
    if (read_step_checksum(row.content) && belongs_to(row.id, id)) checksums.push_back(row.content);
  }
  return checksums;
}

// A file without steps is one step.
std::vector<std::string> current_checksums(const Migration& migration) {
  if (migration.step == 0) return {migration.up.content};
  std::vector<std::string> checksums;
  for (const GeneratedStep& step : migration.steps_file->steps) checksums.push_back(step.up.content);
  return checksums;
}

bool has_only_applied_steps(const Migration* migration, const std::vector<AppliedStep>& applied) {
  return migration != nullptr && migration->step == 1 && !migration->steps_file->refusal &&
         std::ranges::equal(applied_checksums(applied, migration->id), current_checksums(*migration), same_file);
}

std::string half_finished_text(const std::vector<AppliedStep>& applied, const StepId& id) {
  const StepChecksum last = read_step_checksum(applied_checksums(applied, id).back()).value_or(StepChecksum{});
  return "migration " + id.value + " is half finished: this database has already applied " +
         std::to_string(last.number) + " of its " + std::to_string(last.count) + " steps";
}

std::unexpected<Error> lacks_half_finished(const std::vector<AppliedStep>& applied, const StepId& id) {
  return planning::refuse("HALF_FINISHED",
                          half_finished_text(applied, id) +
                              ", and this directory does not have the others. Nothing was changed. Finish it first, "
                              "with syzygy migrate from a release that has that migration and its steps file. Then "
                              "rerun this command",
                          {{"id", id.value}});
}

}  // namespace

WholeMigrations whole_migrations(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied) {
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
  std::erase_if(whole.half_finished,
                [&](const StepId& id) { return has_only_applied_steps(find_migration(migrations, id), applied); });
  return whole;
}

Result<void> check_not_squashed(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied) {
  const auto half_finished = whole_migrations(migrations, applied).half_finished;
  if (half_finished.empty() || migrations.empty()) return {};
  const DirectoryOrder order(migrations);
  const Migration& first = migrations.front();
  const auto is_earlier = [&](const AppliedStep& row) { return order.precedes(row.id, first.id); };
  for (const StepId& id : half_finished) {
    // A squash may keep the number of the last migration that it replaces.
    const bool replaced = same_id(id, first.id) && first.step == 0 && std::ranges::any_of(applied, is_earlier) &&
                          !is_step_of(applied_checksums(applied, id).back(), first.up.content);
    if (replaced || order.precedes(id, first.id)) return lacks_half_finished(applied, id);
  }
  return {};
}

Result<void> check_has_half_finished(const std::vector<Migration>& migrations,
                                     const std::vector<AppliedStep>& applied) {
  for (const StepId& id : whole_migrations(migrations, applied).half_finished) {
    if (find_migration(migrations, id) == nullptr) return lacks_half_finished(applied, id);
  }
  return check_not_squashed(migrations, applied);
}

Result<void> check_finished(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                            const StepId& id, const std::string& consequence) {
  if (!whole_migrations(migrations, applied).half_finished.contains(id)) return {};
  return planning::refuse(
      "HALF_FINISHED",
      half_finished_text(applied, id) + ", so " + consequence + ". Apply the remaining steps with syzygy migrate",
      {{"id", id.value}});
}

std::vector<StepsCorrection> harmless_corrections(const std::vector<Migration>& migrations,
                                                  const std::vector<AppliedStep>& applied) {
  std::map<StepId, std::vector<std::string>, IdOrder> recorded;
  for (const AppliedStep& row : applied) {
    if (read_step_checksum(row.content)) recorded[migration_id(row.id)].push_back(row.content);
  }
  std::vector<StepsCorrection> corrections;
  for (const Migration& migration : migrations) {
    const auto was = migration.step == 1 ? recorded.find(migration.id) : recorded.end();
    if (was == recorded.end() || migration.steps_file->refusal) continue;
    std::vector<std::string> now = current_checksums(migration);
    now.resize(was->second.size());
    if (now.back() != was->second.back() && std::ranges::equal(now, was->second, same_file))
      corrections.push_back({migration.id, was->second, std::move(now)});
  }
  return corrections;
}

Result<std::optional<StepsCorrection>> accepted_steps(const std::vector<Migration>& migrations,
                                                      const std::vector<AppliedStep>& applied, const StepId& id) {
  const Migration* migration = find_migration(migrations, id);
  std::vector<std::string> was = applied_checksums(applied, id);
  if (migration == nullptr || was.empty()) return std::nullopt;
  if (migration->steps_file && migration->steps_file->refusal) return std::unexpected(*migration->steps_file->refusal);
  std::vector<std::string> now = current_checksums(*migration);
  const bool steps_remain =
      now.size() > was.size() || (migration->step == 0 && is_step_of(was.back(), migration->up.content));
  if (steps_remain && whole_migrations(migrations, applied).half_finished.contains(id)) {
    return planning::refuse("STEPS_BEGUN",
                            half_finished_text(applied, id) +
                                ". The file is applied in steps, and accepting it would skip those that remain. "
                                "Restore the migration and its steps file, and run syzygy migrate.",
                            {{"id", id.value}, {kHalfFinishedKey, id.value}});
  }
  return StepsCorrection{migration->id, std::move(was), std::move(now)};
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
  const WholeMigrations whole = whole_migrations(migrations, applied);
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

std::unexpected<Error> cannot_revert_half_finished(const StepId& id) {
  return planning::refuse("HALF_FINISHED",
                          "only some steps of migration " + id.value +
                              " are applied, so its down migration cannot run. Apply the remaining steps first.",
                          {{"id", id.value}, {kHalfFinishedKey, id.value}});
}

}  // namespace syzygy::migration
