// step_revert.h - takes back only the post-deploy steps of a migration, which the running release does not notice.
// Pure.
//
// The migration is then half finished, as it was before those steps, so both releases can run. A step is taken back by
// its undo. One that drops something has none, and gets the statements of the down migration that create it again.
#pragma once

#include <string>
#include <vector>

#include "migration/plan/plan.h"

namespace syzygy::migration {

struct StepRevert {
  std::vector<PlannedStep> steps;  // the last step first; none if there is an obstacle
  std::string obstacle = {};       // "its step 0002+step5 replaces a column of table orders or stops copying it"
  bool has_replaced = false;       // the obstacle is a rename, a move or a type change
};

// Empty unless migration `id` has run in steps of both stages. REQUIRES: as for make_plan().
Result<StepRevert> plan_step_revert(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                    const StepId& id, const PlanRequest& request);

}  // namespace syzygy::migration
