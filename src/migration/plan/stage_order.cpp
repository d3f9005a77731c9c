#include "migration/plan/stage_order.h"

#include <algorithm>

namespace syzygy::migration {

Result<void> check_stage_order(const MigrationPlan& plan, const CommandFlags& flags) {
  if (plan.plan.stage != PlanStage::kPostDeploy || plan.held_back.empty()) return {};
  const HeldBack& pending = plan.held_back.front();
  const auto overtaking = std::ranges::find_if(plan.steps, &PlannedStep::overtakes);
  if (overtaking == plan.steps.end()) return {};
  return failure(ErrorCode::kFailedPrecondition, "PRE_DEPLOY_PENDING",
                 "post-deploy migration " + overtaking->step.id.value + " cannot run while the earlier pre-deploy " +
                     "migration " + pending.id.value + " (" + pending.file +
                     ") is pending: the release may not be deployed yet. Run " +
                     suggest(suggested::kMigrate, flags, {"--pre-deploy"}) +
                     ", deploy the release, and then rerun this command",
                 {{"id", overtaking->step.id.value}, {"file", overtaking->file}, {"pending", pending.id.value}});
}

}  // namespace syzygy::migration
