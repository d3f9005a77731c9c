#include "migration/plan/tool_steps.h"

namespace syzygy::migration {

Result<void> check_tool_steps(const MigrationPlan& plan, const std::vector<Migration>& directory,
                              const ToolStepRules& rules) {
  for (const PlannedStep& step : plan.steps) {
    if (step.tool_id.empty() || rules.has_commands) continue;
    return failure(ErrorCode::kFailedPrecondition, "TOOL_STEP_NO_COMMAND",
                   step.file + ": migration " + step.step.id.value +
                       " is a tool step, and no command for it is configured. Set status and run_to under [capture] in "
                       "syzygy.toml, or replace the step with SQL",
                   {{"id", step.step.id.value}, {"file", step.file}});
  }
  if (plan.plan.stage == PlanStage::kPostDeploy || !rules.may_migrate_at_startup) return {};
  for (const HeldBack& deferred : plan.held_back) {
    const Migration* migration = find_migration(directory, deferred.id);
    if (migration == nullptr || migration->up.path != deferred.file || !migration->up.captured.tool_reason) continue;
    return failure(ErrorCode::kFailedPrecondition, "TOOL_STEP_DEFERRED",
                   deferred.file + ": tool step " + deferred.id.value +
                       " stays pending until post-deploy, so an application that migrates at start-up would run it "
                       "while the old release is still running. Replace the step with SQL, or, if the application "
                       "never runs its migration tool, write migrates_at_startup = false in syzygy.toml",
                   {{"id", deferred.id.value}, {"file", deferred.file}});
  }
  return {};
}

}  // namespace syzygy::migration
