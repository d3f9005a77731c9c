// single_step.h - plans that concern one migration: applying it again, and recording it without running it.
//
// Pure, and built on make_plan(), whose requirements and errors apply. The stage and range of `request` are ignored.
#pragma once

#include <optional>
#include <vector>

#include "migration/plan/plan.h"

namespace syzygy::migration {

// The numbered migration that was applied last, whatever its number; nullptr if there is none.
const AppliedStep* last_applied(const std::vector<AppliedStep>& applied);

// Whether the file only shares its number with what was applied, as on another branch.
bool is_another_migration(const Migration& file, const AppliedStep& applied, const std::optional<AppliedFile>& then);

// Reverts last_applied() and applies it again, even if its file has changed. `then` describes that migration, if it is
// known. If the history's latest entry is a revert, as after a redo that failed halfway, the plan only applies that
// migration: `just_reverted`.
// Further errors: NOTHING_APPLIED, and DOWN_MISSING for a down migration without statements.
Result<MigrationPlan> make_redo_plan(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied,
                                     const std::optional<AppliedFile>& then, const std::optional<StepId>& just_reverted,
                                     const PlanRequest& request);

// The step to record for a migration that was applied by other means. Its stage is unknown if the file cannot run.
// Further errors: STEP_APPLIED, and OUT_OF_ORDER if it would leave an earlier migration behind.
Result<Step> step_to_mark(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied, const StepId& id,
                          const PlanRequest& request);

}  // namespace syzygy::migration
