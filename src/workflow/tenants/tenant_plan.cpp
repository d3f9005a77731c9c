#include "workflow/tenants/tenant_plan.h"

#include <algorithm>
#include <utility>

#include "migration/source/step_identity.h"
#include "workflow/pending/accepted.h"
#include "workflow/pending/amended_steps.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kTenantPlansMax = 8;  // each has a copy of the directory; further ones are not shared

// The other schemas have objects of the same names, and the lead has decided the stages.
std::optional<migration::FirstDeployment> first_deployment_of(const TenantState& tenant) {
  migration::FirstDeployment own;
  own.in_progress = tenant.was_new && !tenant.snapshot.applied.empty();
  if (own.in_progress) return own;
  const auto& seen = tenant.snapshot.first_deployment;
  if (!seen || (seen->in_progress && !tenant.was_new)) return std::nullopt;
  own.in_progress = seen->in_progress;
  for (const migration::ExistingObject& object : seen->existing_objects) {
    if (object.schema == tenant.schema) own.existing_objects.push_back(object);
  }
  return own;
}

// Everything about the tenant on which its plan depends. nullopt: the plan also depends on its catalog or its name.
std::optional<std::string> sharing_key(const TenantState& tenant, const Goal& goal) {
  const auto first = first_deployment_of(tenant);
  if (goal.files()->names_connection || !tenant.snapshot.begun.empty() || (first && !first->existing_objects.empty()))
    return std::nullopt;
  std::string key = std::to_string(tenant.snapshot.server_version) + (first ? " new" : "");
  for (const history::AppliedRow& row : tenant.snapshot.applied) {
    key.append("\n")
        .append(row.step.id.value)
        .append(" ")
        .append(row.step.content)
        .append(to_string(row.step.stage.value_or(Stage::kUnknown)));
  }
  return key;
}

// A migration that the tenant has not begun takes the ID and the form that it has in the lead.
std::vector<migration::Migration> directory_towards(const TenantState& tenant, const Goal& goal) {
  std::vector<migration::AppliedStep> rows = history::applied_steps(tenant.snapshot);
  const StepSet applied(rows);
  for (const migration::AppliedStep& row : goal.steps().rows()) {
    if (!applied.contains(migration::migration_id(row.id))) rows.push_back(row);
  }
  std::vector<migration::Migration> directory = tenant.migrations.directory();
  migration::match_history(directory, rows);
  return directory;
}

// A step that the lead has only by implication, such as a baseline, comes first.
void put_in_order_of(const StepSet& lead, std::vector<migration::PlannedStep>& steps) {
  std::multimap<std::ptrdiff_t, migration::PlannedStep> by_position;
  for (migration::PlannedStep& planned : steps) {
    const migration::AppliedStep* row = lead.find(planned.step.id);
    if (row != nullptr && row->stage) planned.step.stage = *row->stage;
    by_position.emplace(row == nullptr ? -1 : row - lead.rows().data(), std::move(planned));
  }
  steps.clear();
  for (auto& [position, planned] : by_position) steps.push_back(std::move(planned));
}

std::unexpected<Error> step_unavailable(const StepId& id) {
  return failure(ErrorCode::kFailedPrecondition, "STEP_NOT_IN_DIRECTORY",
                 "the lead has migration " + id.value +
                     ", whose text is neither in this release nor stored in the lead. Run this command in a release "
                     "that contains it.",
                 {{"id", id.value}});
}

// Its tables have come from a dump or another history. Migrations with IF NOT EXISTS would all run again on its rows.
std::unexpected<Error> tables_without_history(const migration::CommandFlags& flags) {
  return failure(ErrorCode::kFailedPrecondition, "TENANT_WITHOUT_HISTORY",
                 "it has no history, but the migrations would change objects that its schema already has. Name the "
                 "last migration that it has, or zero to run them all: " +
                     migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", "ID"}));
}

}  // namespace

Result<std::shared_ptr<const TenantPlan>> TenantPlanner::plan(const TenantState& tenant,
                                                              const std::shared_ptr<const Goal>& goal) {
  if (std::exchange(goal_, goal) != goal) plans_.clear();
  const auto key = sharing_key(tenant, *goal);
  if (const auto shared = key ? plans_.find(*key) : plans_.end(); shared != plans_.end()) return shared->second;
  TenantPlan made =
      SYZYGY_TRY(tenant.config.revert_to.empty() ? plan_forwards(tenant, *goal) : plan_revert(tenant, *goal));
  made.plan.plan.steps.clear();
  for (const migration::PlannedStep& planned : made.plan.steps) made.plan.plan.steps.push_back(planned.step);
  auto result = std::make_shared<const TenantPlan>(std::move(made));
  if (key && plans_.size() < kTenantPlansMax) plans_.emplace(*key, result);
  return result;
}

Result<TenantPlan> TenantPlanner::plan_forwards(const TenantState& tenant, const Goal& goal) const {
  applier::Target& target = tenant.migrations.target();
  TenantPlan result{directory_towards(tenant, goal), {}};
  const StepSet applied(applied_steps_for(result.directory, tenant.snapshot, target));
  if (const auto id = goal.first_unavailable(applied)) return step_unavailable(*id);
  std::vector<migration::Migration> wanted;
  for (const migration::Migration& file : result.directory) {
    if (applied.contains(file.id) || goal.wants(file.id, applied)) wanted.push_back(file);
  }
  if (wanted.empty()) return result;

  migration::PlanRequest request = migration::for_both_stages(plan_request(tenant.config));
  SYZYGY_TRY(check_amended_not_begun(wanted, tenant.snapshot, target, request.command_flags));
  request.first_deployment = first_deployment_of(tenant);
  request.server_version = tenant.snapshot.server_version;
  request.backfills = history::incomplete_backfills(tenant.snapshot);
  if (!request.backfills->empty()) request.definitions = SYZYGY_TRY(target.definitions());
  auto plan = migration::make_plan(wanted, applied.rows(), request);
  if (!plan)
    return std::unexpected(tenant.migrations.with_way_out(plan.error(), tenant.snapshot, request.command_flags));
  result.plan = std::move(*plan);
  if (request.first_deployment && !result.is_of_new_tenant()) return tables_without_history(request.command_flags);

  put_in_order_of(goal.steps(), result.plan.steps);
  for (migration::PlannedStep& planned : result.plan.steps) {
    if (next_ != nullptr && same_id(next_->step.id, planned.step.id)) planned.decision = next_->decision;
    // A queued backfill would hold every tenant's next drop, and a new tenant has hardly any rows.
    if (planned.backfill && result.is_of_new_tenant()) planned.backfill->background = false;
  }
  return result;
}

Result<TenantPlan> TenantPlanner::plan_revert(const TenantState& tenant, const Goal& goal) const {
  const SurveyedSteps steps{history::applied_steps(tenant.snapshot), {}, {}};
  // A tenant that is only behind may be in the middle of a migration, for which there is no plan.
  if (goal.standing_of(steps).surplus.empty()) return TenantPlan{};
  auto plan = SYZYGY_TRY(tenant.migrations.plan(tenant.snapshot, command_flags(tenant.config)));
  std::erase_if(plan.steps,
                [&](const migration::PlannedStep& planned) { return goal.steps().contains(planned.step.id); });
  std::vector<migration::AppliedStep> remaining = steps.applied;
  for (const migration::PlannedStep& planned : plan.steps) take_step(remaining, planned.step);
  if (next_ != nullptr && StepSet(std::move(remaining)).contains(next_->step.id)) {
    return failure(ErrorCode::kFailedPrecondition, "STAGE_DIFFERS",
                   "migration " + next_->step.id.value +
                       " was applied in another stage or form than in the lead, so this stage does not revert it. "
                       "Revert without --pre-deploy.");
  }
  return TenantPlan{tenant.migrations.directory(), std::move(plan)};
}

}  // namespace syzygy::workflow
