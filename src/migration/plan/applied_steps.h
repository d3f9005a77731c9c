// applied_steps.h - what a history says about the migrations that have steps files (source/steps.h). Pure.
#pragma once

#include <set>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/source/order.h"

namespace syzygy::migration {

// The history with one row for each migration that ran in steps. Such a row has no checksum.
struct WholeMigrations {
  std::vector<AppliedStep> applied;
  std::set<StepId, IdOrder> half_finished;  // those of them whose last step is not applied
};
WholeMigrations whole_migrations(const std::vector<AppliedStep>& applied);

// The history as the daemon must see it, for which a release always contains the steps: wherever the original was
// applied, so is each of its steps. The rows of the later steps come last. REQUIRES: match_history().
std::vector<AppliedStep> with_implied_steps(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied);

// Refuses a steps file that is unreadable or outdated, unless the original is applied, and a directory that lacks steps
// that have begun. Errors: STEPS_UNREADABLE, STEPS_OUTDATED, STEPS_MISSING, STEP_CHANGED. REQUIRES: match_history().
Result<void> check_steps(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                         const CommandFlags& flags);

// HALF_FINISHED: the migration's down migration cannot run.
std::unexpected<Error> cannot_revert_half_finished(const StepId& id, const CommandFlags& flags);

}  // namespace syzygy::migration
