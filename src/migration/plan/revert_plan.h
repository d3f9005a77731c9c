// revert_plan.h - plans the down migrations of --revert-to. Pure.
#pragma once

#include <map>
#include <vector>

#include "migration/plan/applied_history.h"

namespace syzygy::migration::planning {

// The migrations of which only these steps are reverted (step_revert.h).
using PartialReverts = std::map<StepId, std::vector<PlannedStep>, IdOrder>;

// Adds the steps, and the migrations that stay applied, to `result`. REQUIRES: PlanRequest::revert_to is set.
Result<void> plan_revert(const std::vector<Migration>& migrations, const AppliedHistory& history,
                         const PlanRequest& request, PartialReverts partial, MigrationPlan& result);

}  // namespace syzygy::migration::planning
