// single_step.h - plans that concern one migration: applying it again, and recording it without running it.
//
// Pure, and built on make_plan(), whose requirements and errors apply. The stage and range of `request` are ignored.
#pragma once

#include <optional>
#include <vector>

#include "migration/plan/plan.h"

namespace syzygy {

// Reverts the last applied migration and applies it again, even if its file has changed. If the history's latest entry
// is a revert, as after a redo that failed halfway, the plan only applies that migration: `just_reverted`.
// Further errors: NOTHING_APPLIED, and DOWN_MISSING for a down migration without statements.
Result<MigrationPlan> make_redo_plan(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied,
                                     const std::optional<StepId>& just_reverted, const PlanRequest& request);

// The step to record for a migration that was applied by other means. Its stage is unknown if the file cannot run.
// Further errors: STEP_APPLIED, and OUT_OF_ORDER if it would leave an earlier migration behind.
Result<Step> step_to_mark(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied, const StepId& id,
                          const PlanRequest& request);

}  // namespace syzygy
