#include "workflow/text/plan_text.h"

#include <fmt/format.h>

namespace syzygy::workflow {

std::string whole_name(const migration::PlannedStep& step) {
  return step.step.id.value + (step.name.empty() ? "" : "_" + step.name);
}

std::string why_all_stages(const Config& config, const migration::MigrationPlan& plan) {
  if (!config.pre_deploy || plan.plan.stage != PlanStage::kAll || plan.steps.empty()) return "";
  if (!plan.held_back.empty()) {
    return "--pre-deploy applies both stages before " + plan.held_back.front().id.value +
           ", which old code may lack: " + plan.first_deployment_reason;
  }
  return "--pre-deploy applies both stages: " + plan.first_deployment_reason + ", so no old code is running";
}

std::string deferred_text(const migration::MigrationPlan& plan) {
  if (plan.held_back.empty()) return "";
  return fmt::format(", {} deferred to {}", plan.held_back.size(),
                     plan.plan.stage == PlanStage::kPostDeploy ? "pre-deploy" : "post-deploy");
}

}  // namespace syzygy::workflow
