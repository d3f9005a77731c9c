#include "workflow/tenants/fleet_target.h"

#include <algorithm>
#include <utility>

#include "base/kill_point.h"
#include "migration/source/step_identity.h"
#include "workflow/tenants/fleet.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// Some tenants have applied the step, so its file can be corrected or withdrawn only after they have taken it back.
// Returns the command for that, or nothing if a revert would also take back steps of the lead.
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

FleetTarget::FleetTarget(applier::StepTarget& lead, Migrations& migrations, const applier::RunRequest& request,
                         AskGate ask_gate, applier::OnProgress to_round)
    : lead_(lead),
      migrations_(migrations),
      fleet_(migrations.fleet()),
      request_(request),
      ask_gate_(std::move(ask_gate)),
      to_round_(std::move(to_round)) {}

std::expected<applier::RunSummary, TenantsNotReady> FleetTarget::apply_steps(const applier::RunObserver& observer,
                                                                             const std::stop_token& stop) {
  applier::RunSummary summary = applier::apply_steps(fleet_ == nullptr ? lead_ : *this, request_, observer, stop);
  if (!obstacle_) return summary;
  return std::unexpected(TenantsNotReady{summary.index, summary_for_daemon(request_.plan[summary.index]), *obstacle_});
}

Attempt<void> FleetTarget::finish(const std::stop_token& stop) {
  if (fleet_ == nullptr || request_.plan.empty() || request_.plan.back().stage == Stage::kPreDeploy) return {};
  Attempt<void> followed = catch_up(nullptr, stop);
  const bool is_taken_over = !followed && followed.error().error.reason == kLeadClaimLost;
  return is_taken_over || is_paused(followed) ? Attempt<void>{} : followed;
}

applier::ApplyResult FleetTarget::apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                             const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                             std::stop_token stop) {
  const bool is_pre_deploy = step.step.stage == Stage::kPreDeploy;
  Attempt<void> prepared = prepare_tenants(step, stop);
  // During a pause, the gate ends the round without failing it. If the gate allows the step, the pause has just ended.
  if (is_paused(prepared) && !is_pre_deploy && ask_gate_) {
    if (!ask_gate_(step)) return applier::Cancelled{};
    prepared = prepare_tenants(step, stop);
  }
  if (!prepared) {
    if (prepared.error().error.reason == kLeadClaimLost)
      return applier::FencedOut{fleet_->lead().position().token, false};
    // A requested stop has its own explanation.
    if (!stop.stop_requested()) obstacle_ = std::move(prepared.error());
    return applier::Cancelled{};
  }

  SYZYGY_KILL_POINT("lead.before_step");
  applier::ApplyResult result = lead_.apply_step(run, step, options, progress, stop);
  const auto* failed = std::get_if<applier::StepFailed>(&result);
  const bool is_given_up = (failed != nullptr && !failed->unfinished) ||
                           (step.step.atomic && std::holds_alternative<applier::Cancelled>(result));
  // The lead will not commit the step after all, so new tenants must stop taking it.
  if (is_given_up && is_pre_deploy) static_cast<void>(fleet_->lead().announce(&run, Announcement{step.step, false}));
  return result;
}

// Succeeds when the lead may take the step: every tenant has the lead's steps, and also this one if it is pre-deploy.
Attempt<void> FleetTarget::prepare_tenants(const migration::PlannedStep& step, const std::stop_token& stop) {
  const bool is_up = step.step.direction == Direction::kUp;
  const bool is_pre_deploy = step.step.stage == Stage::kPreDeploy;
  // A tenant that signs up from an older release reads the files of the lead's steps from the database.
  SYZYGY_TRY(from_plan(fleet_->lead().publish(&run_, is_pre_deploy ? std::nullopt : std::optional(step.step))));
  if (!is_up && is_pre_deploy) return revert_before_lead(step, stop);
  if (is_up) SYZYGY_TRY(fleet_->require_no_revert());
  // A first deployment permits no release before its last pre-deploy step, so one visit brings all steps up to that.
  if (run_.first_deployment && precedes_pre_deploy(step.step)) return {};
  if (!run_.first_deployment || !is_pre_deploy) SYZYGY_TRY(catch_up(nullptr, stop));
  return is_pre_deploy ? apply_before_lead(step, stop) : fleet_->require_no_baseline_above(step.step);
}

Attempt<void> FleetTarget::revert_before_lead(const migration::PlannedStep& step, const std::stop_token& stop) {
  // After this announcement, no process gives the reverted step to a tenant again. The exception is one that has
  // already claimed a tenant's fence, and the pass revokes such claims.
  SYZYGY_TRY(from_plan(fleet_->lead().announce(&run_, Announcement{step.step, false})));
  return catch_up(&step, stop);
}

// It takes two passes, because tenants can sign up during the first.
Attempt<void> FleetTarget::apply_before_lead(const migration::PlannedStep& step, const std::stop_token& stop) {
  Lead& lead = fleet_->lead();
  SYZYGY_TRY(from_plan(lead.announce(&run_, Announcement{step.step, false})));
  if (Attempt<void> applied = catch_up(&step, stop); !applied) {
    const TenantsOutcome& tenants = fleet_->outcome();
    const bool some_have_it = tenants.behind < tenants.total;
    if (applied.error().exit_code == kExitFailed && some_have_it && !run_.first_deployment) {
      applied.error().error.message +=
          take_back_advice(fleet_->context().config, migrations_.directory(), lead.snapshot(), step.step);
    }
    return applied;
  }
  // The final announcement tells sign-ups to take the step by themselves. The second pass lists the tenants after it,
  // so each new tenant is either listed or sees the announcement.
  SYZYGY_TRY(from_plan(lead.publish(&run_, step.step)));
  SYZYGY_TRY(from_plan(lead.announce(&run_, Announcement{step.step, true})));
  return catch_up(&step, stop);
}

// Gives every tenant the lead's steps, and also `next` unless that is null.
Attempt<void> FleetTarget::catch_up(const migration::PlannedStep* next, const std::stop_token& stop) {
  return fleet_->catch_up({.run = &run_, .next = next, .stop = stop, .to_round = to_round_});
}

bool FleetTarget::precedes_pre_deploy(const Step& step) const {
  return std::any_of(std::ranges::find(request_.plan, step) + 1, request_.plan.end(),
                     [](const Step& later) { return later.stage == Stage::kPreDeploy; });
}

// Whether only an operator's pause has kept the pass from reaching every tenant.
bool FleetTarget::is_paused(const Attempt<void>& pass) const {
  return !pass && pass.error().error.reason == kTenantsPaused && fleet_->outcome().failed.empty();
}

CodedMessage FleetTarget::summary_for_daemon(const Step& step) const {
  const std::vector<std::string>& failed = fleet_->outcome().failed;
  if (failed.empty()) return CodedMessage{"TENANTS_NOT_READY", {{"step", step.id.value}}};
  return CodedMessage{"TENANTS_FAILED",
                      {{"step", step.id.value}, {"count", std::to_string(failed.size())}, {"object", failed.front()}}};
}

}  // namespace syzygy::workflow
