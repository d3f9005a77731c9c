#include "workflow/tenants/fleet_target.h"

#include <algorithm>
#include <utility>

#include "base/kill_point.h"
#include "migration/source/step_identity.h"
#include "workflow/tenants/fleet.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// A file that some tenants have applied can no longer be corrected or withdrawn for them.
std::string take_back_advice(const Config& config, const std::vector<migration::Migration>& directory,
                             const history::Snapshot& lead, const Step& step) {
  const migration::Migration* file = migration::find_migration(directory, step.id);
  if (file == nullptr || file->repeatable || file == directory.data()) return "";
  const std::string id = migration::migration_id(step.id).value;
  const std::string advice = "\nTo correct or withdraw " + id + " instead, first take it back from the other tenants";
  if (file->step > 0)
    return advice + ": " + migration::suggest(migration::suggested::kAbandon, command_flags(config), {id});
  const migration::DirectoryOrder order(directory);
  const auto would_be_reverted = [&](const migration::AppliedStep& row) {
    return !history::is_repeatable(row.id) && order.precedes((file - 1)->id, row.id);
  };
  if (std::ranges::any_of(history::applied_steps(lead), would_be_reverted)) return "";
  return advice + (file->down ? ": " : ". Give it a down migration, and run: ") +
         migration::suggest(migration::suggested::kMigrate, command_flags(config),
                            {"--revert-to", migration::migration_id((file - 1)->id).value});
}

}  // namespace

FleetTarget::FleetTarget(applier::StepTarget& lead, Migrations& migrations, std::span<const Step> plan,
                         AskGate ask_gate)
    : lead_(lead), migrations_(migrations), fleet_(migrations.fleet()), plan_(plan), ask_gate_(std::move(ask_gate)) {}

applier::ApplyResult FleetTarget::apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                             const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                             std::stop_token stop) {
  if (fleet_ == nullptr) return lead_.apply_step(run, step, options, progress, std::move(stop));
  const bool is_pre_deploy = step.step.stage == Stage::kPreDeploy;
  Attempt<void> prepared = prepare_tenants(run, step, stop);
  // The gate ends a paused round without failing it. If it does not, the pause has just been lifted.
  if (is_paused(prepared) && !is_pre_deploy && ask_gate_) {
    if (!ask_gate_(step)) return applier::Cancelled{};
    prepared = prepare_tenants(run, step, stop);
  }
  if (!prepared) return refuse(step.step, std::move(prepared.error()), stop);
  SYZYGY_KILL_POINT("lead.before_step");
  applier::ApplyResult result = lead_.apply_step(run, step, options, progress, stop);
  const auto* failed = std::get_if<applier::StepFailed>(&result);
  const bool is_given_up = (failed != nullptr && !failed->unfinished) ||
                           (step.step.atomic && std::holds_alternative<applier::Cancelled>(result));
  // Otherwise sign-ups would go on taking the step.
  if (is_given_up && is_pre_deploy) static_cast<void>(fleet_->lead().announce(&run, Announcement{step.step, false}));
  return result;
}

Attempt<void> FleetTarget::prepare_tenants(const history::RunInfo& run, const migration::PlannedStep& step,
                                           const std::stop_token& stop) {
  const bool is_up = step.step.direction == Direction::kUp;
  const bool is_pre_deploy = step.step.stage == Stage::kPreDeploy;
  SYZYGY_TRY(from_plan(fleet_->lead().publish(&run, is_pre_deploy ? std::nullopt : std::optional(step.step))));
  if (!is_up && is_pre_deploy) return revert_in_tenants(run, step, stop);
  if (is_up) SYZYGY_TRY(fleet_->require_no_revert());
  // A first deployment permits no release before its last pre-deploy step, so one visit brings all steps up to that.
  if (run.first_deployment && precedes_pre_deploy(step.step)) return {};
  if (!run.first_deployment || !is_pre_deploy) SYZYGY_TRY(fleet_->level({&run, nullptr, stop}));
  return is_pre_deploy ? apply_in_tenants(run, step, stop) : fleet_->require_no_baseline_above(step.step);
}

Attempt<void> FleetTarget::revert_in_tenants(const history::RunInfo& run, const migration::PlannedStep& step,
                                             const std::stop_token& stop) {
  // From here on, no process gives the reverted step to a tenant, unless it has a claim, which the pass revokes.
  SYZYGY_TRY(from_plan(fleet_->lead().announce(&run, Announcement{step.step, false})));
  return fleet_->level({&run, &step, stop});
}

Attempt<void> FleetTarget::apply_in_tenants(const history::RunInfo& run, const migration::PlannedStep& step,
                                            const std::stop_token& stop) {
  Lead& lead = fleet_->lead();
  SYZYGY_TRY(from_plan(lead.announce(&run, Announcement{step.step, false})));
  if (Attempt<void> applied = fleet_->level({&run, &step, stop}); !applied) {
    const TenantsOutcome& tenants = fleet_->outcome();
    if (applied.error().exit_code == kExitFailed && tenants.behind < tenants.total && !run.first_deployment)
      applied.error().error.message +=
          take_back_advice(fleet_->context().config, migrations_.directory(), lead.snapshot(), step.step);
    return applied;
  }
  // A tenant that the next listing misses signs up after this announcement, and takes the step by itself.
  SYZYGY_TRY(from_plan(lead.publish(&run, step.step)));
  SYZYGY_TRY(from_plan(lead.announce(&run, Announcement{step.step, true})));
  return fleet_->level({&run, &step, stop});
}

bool FleetTarget::precedes_pre_deploy(const Step& step) const {
  return std::any_of(std::ranges::find(plan_, step) + 1, plan_.end(),
                     [](const Step& later) { return later.stage == Stage::kPreDeploy; });
}

bool FleetTarget::is_paused(const Attempt<void>& pass) const {
  return !pass && pass.error().error.reason == kTenantsPaused && fleet_->outcome().failed.empty();
}

applier::ApplyResult FleetTarget::refuse(const Step& step, Failure failure, const std::stop_token& stop) {
  if (failure.error.reason == kLeadClaimLost) return applier::FencedOut{fleet_->lead().position().token, false};
  if (stop.stop_requested()) return applier::Cancelled{};
  const std::vector<std::string>& failed = fleet_->outcome().failed;
  refusal_ = failed.empty()
                 ? CodedMessage{"TENANTS_NOT_READY", {{"step", step.id.value}}}
                 : CodedMessage{
                       "TENANTS_FAILED",
                       {{"step", step.id.value}, {"count", std::to_string(failed.size())}, {"object", failed.front()}}};
  fleet_->fail_run(std::move(failure));
  return applier::Changed{};
}

void FleetTarget::finish(const history::RunInfo& run, const std::stop_token& stop,
                         const std::function<bool()>& resumes) {
  if (fleet_ == nullptr || plan_.empty() || plan_.back().stage == Stage::kPreDeploy) return;
  Attempt<void> followed = fleet_->level({&run, nullptr, stop});
  if (followed || is_paused(followed) || followed.error().error.reason == kLeadClaimLost) return;
  if (!stop.stop_requested() || !resumes()) fleet_->fail_run(std::move(followed.error()));
}

}  // namespace syzygy::workflow
