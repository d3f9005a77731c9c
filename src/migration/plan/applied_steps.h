// applied_steps.h - what a history says about the migrations that have steps files (source/steps.h). Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/source/order.h"

namespace syzygy::migration {

// The history with one row for each migration that ran in steps. Such a row has no checksum.
//
// This is the only place that decides what is half finished. A step's checksum says how many steps there were when it
// ran. If a correction in `migrations` has since removed all that had not run, the migration is finished.
struct WholeMigrations {
  std::vector<AppliedStep> applied;
  std::set<StepId, IdOrder> half_finished;  // those of them whose last step is not applied
};
WholeMigrations whole_migrations(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied);

// HALF_FINISHED, if a squash or a renaming has removed such a migration from the directory, so that nothing would ever
// finish it. A directory that is only older than the migration passes.
Result<void> check_not_squashed(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied);
// The same for any that the directory lacks. A command that edits the history cannot tell the two cases apart.
Result<void> check_has_half_finished(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied);
// HALF_FINISHED, if that migration is. `consequence` completes "..., so ".
Result<void> check_finished(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                            const StepId& id, const std::string& consequence);

// New checksums for the steps of one migration. The history then has as many steps as `now`.
struct StepsCorrection {
  StepId id;
  std::vector<std::string> was;
  std::vector<std::string> now;
};
// The migrations that were corrected without a change to the steps that have run. REQUIRES: match_history().
std::vector<StepsCorrection> harmless_corrections(const std::vector<Migration>& migrations,
                                                  const std::vector<AppliedStep>& applied);
// For an operator's word that the database matches the whole file. nullopt: the migration has not run in steps. Errors:
// STEPS_BEGUN, if steps of the file have yet to run, and StepsFile::refusal.
Result<std::optional<StepsCorrection>> accepted_steps(const std::vector<Migration>& migrations,
                                                      const std::vector<AppliedStep>& applied, const StepId& id);

// The history as the daemon must see it, for which a release always contains the steps: wherever the original was
// applied, so is each of its steps. The rows of the later steps come last. REQUIRES: match_history().
std::vector<AppliedStep> with_implied_steps(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied);

// In the metadata of an error whose remedy depends on whether that migration can be abandoned, which only the target
// knows.
inline constexpr const char* kHalfFinishedKey = "half_finished";

// Refuses a steps file that is unreadable or outdated, unless the original is applied, and a directory that lacks steps
// that have begun. Errors: STEPS_UNREADABLE, STEPS_OUTDATED, STEPS_MISSING, STEP_CHANGED. REQUIRES: match_history().
Result<void> check_steps(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                         const CommandFlags& flags);

// HALF_FINISHED: the migration's down migration cannot run.
std::unexpected<Error> cannot_revert_half_finished(const StepId& id);

}  // namespace syzygy::migration
