// stage_order.h - a post-deploy plan must not overtake a pending pre-deploy migration.
//
// Pure. It is separate from make_plan() because previews and `syzygy wait` need such a plan; only applying it is wrong.
#pragma once

#include "base/result.h"
#include "migration/plan/plan.h"

namespace syzygy::migration {

// Error: kFailedPrecondition, reason PRE_DEPLOY_PENDING.
Result<void> check_stage_order(const MigrationPlan& plan, const CommandFlags& flags = {});

}  // namespace syzygy::migration
