// steps.h - which steps a replay runs. Pure.
//
// Each function uses the dialect, stages, flags and `quit` of `request`, and has the errors of make_plan().
#pragma once

#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"

namespace syzygy::schema {

using Directory = std::vector<migration::Migration>;
using Steps = std::vector<migration::PlannedStep>;

// What `migrate` would run after `applied`, of both stages.
Result<Steps> pending_steps(const Directory& directory, const std::vector<migration::AppliedStep>& applied,
                            const migration::PlanRequest& request);

// The steps of a history, in its order. It may also list migrations that were squashed into the directory's first, and
// earlier versions of repeatable ones. Further errors: STEP_UNKNOWN, if the directory lacks any other; STEP_CHANGED.
Result<Steps> steps_of_history(const Directory& directory, const std::vector<migration::AppliedStep>& applied,
                               const migration::PlanRequest& request);

// One direction of a migration, whatever is applied.
Result<migration::PlannedStep> single_step(migration::Migration migration, Direction direction,
                                           const migration::PlanRequest& request);

}  // namespace syzygy::schema
