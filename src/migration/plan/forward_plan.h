// forward_plan.h - plans the pending migrations: which run now, which are deferred, and which wait for a backfill.
// Pure.
#pragma once

#include <vector>

#include "migration/plan/applied_history.h"

namespace syzygy::migration::planning {

// Adds all three kinds to `result`, and sets the plan's stage. `history` is that of `applied`.
Result<void> plan_forwards(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                           const AppliedHistory& history, const PlanRequest& request, MigrationPlan& result);

}  // namespace syzygy::migration::planning
