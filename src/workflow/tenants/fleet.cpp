#include "workflow/tenants/fleet.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/join.h"
#include "base/reasons.h"
#include "migration/source/step_identity.h"
#include "workflow/daemon/store_wait.h"
#include "workflow/run/rollback_advice.h"
#include "workflow/tenants/guards.h"
#include "workflow/tenants/lock_waits.h"
#include "workflow/tenants/pass_lock.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kNamedForRepairMax = 3;  // above this, repairing them one by one is tedious

std::unexpected<Failure> fleet_failure(int code, std::string reason, std::string message) {
  return exit_with(code, failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message)).error());
}

activity::Tenants::Work tenants_work_of(const Config& config) {
  using Work = activity::Tenants::Work;
  if (!config.revert_to.empty()) return Work::kRevert;
  return config.pre_deploy ? Work::kPreDeploy : config.post_deploy ? Work::kPostDeploy : Work::kOther;
}

// `changed` counts the tenants that this pass has brought up to date. The summary of a revert names only those, because
// the others may never have had the step.
std::string pass_summary(const TenantsOutcome& outcome, bool reverts, std::size_t changed) {
  const std::size_t current = outcome.total - outcome.behind;
  const std::string tenants = quantity(outcome.total, "tenant");
  if (!reverts) return fmt::format("applied in {} of {}", current, tenants);
  return fmt::format("reverted in {} of {}", changed, tenants) +
         (current > changed ? fmt::format("; {} needed no revert", current - changed) : "");
}

// Names depend on the other tenants, and the database of an unusable tenant may be listed under another alias.
bool may_be_same_tenant(const Tenant& before, const Tenant& now) {
  const bool may_share_database = before.database == now.database || before.unusable || now.unusable;
  return before.name == now.name || (before.schema == now.schema && may_share_database);
}

// Otherwise its cause is elsewhere, as in a connection, another run or a backfill, and its own message has the advice.
bool needs_repair(const Failure& failure) {
  return failure.exit_code != kExitDatabase && failure.exit_code != kExitElsewhere && failure.exit_code != kExitGate;
}

}  // namespace

Fleet::Fleet(const Context& context, const MigrateOptions& args, Connect connect, Lead& lead, TenantList list)
    : context_(context), args_(args), connect_(std::move(connect)), lead_(lead) {
  outcome_.total = list.tenants.size();
  census_.list = std::move(list);
  if (connect_ && !context.config.local && !args.break_glass && !is_sign_up()) activity_.emplace(context.config);
}

// ---- what the lead's plan needs to know

Result<void> Fleet::admit(Migrations& lead, const migration::MigrationPlan& plan) {
  return confine_plan(context_, census_.list, lead, plan);
}

Result<std::vector<history::BackfillRecord>> Fleet::incomplete_backfills() {
  const Census census = SYZYGY_TRY(take_census(context_, lead_, false));
  return incomplete_in_tenants(context_, census);
}

Result<bool> Fleet::holds_data(const migration::ObjectName& table, const std::string& column) {
  for (const Tenant& tenant : census_.list.tenants) {
    const Config config = SYZYGY_TRY(tenant_config(context_.config, tenant));
    const auto target = SYZYGY_TRY(applier::open_target(config.database, target_options(context_.with(config))));
    if (SYZYGY_TRY(target->holds_data(table, column))) return true;
  }
  return false;
}

// ---- which tenants need a visit

// An application signs up a tenant with the same command in development, which must not bind that database to a target.
bool Fleet::is_local() const {
  const history::Snapshot& lead = lead_.snapshot();
  return context_.config.local ||
         (is_sign_up() && lead.target.empty() && lead.claim.round.value.starts_with(history::kLocalRoundPrefix));
}

// A sign-up needs no --target.
std::string Fleet::target_name() const {
  return context_.config.target.empty() ? lead_.snapshot().target : context_.config.target;
}

Fleet::Due Fleet::assess(std::size_t index, const Standing& standing) const {
  const Config& config = context_.config;
  const Surveyed& surveyed = census_.surveyed[index];
  if (census_.list.tenants[index].unusable) return {index, true, false};
  if (!config.revert_to.empty()) {
    const auto is_reverted = [&](const StepId& id) {
      return !history::is_repeatable(id) && is_in_revert_range(config, id);
    };
    return {index,
            std::ranges::any_of(standing.surplus, is_reverted) ||
                std::ranges::any_of(standing.surplus_records, is_reverted),
            false};
  }
  const bool has_other_target = !surveyed.target.empty() && !config.local && surveyed.target != target_name();
  const auto is_reverted_in_lead = [&](const StepId& id) { return lead_.has_reverted(id); };
  const bool has_missed_revert =
      config.pre_deploy && std::ranges::any_of(standing.surplus_post_deploy, is_reverted_in_lead);
  const bool is_urgent = has_missed_revert || standing.lacks_pre_deploy || standing.has_other_text ||
                         standing.lacks_record || surveyed.may_be_restored || has_other_target;
  return {index, is_urgent || standing.lacks.has_value(), !is_urgent, standing.has_other_text};
}

Attempt<std::vector<Fleet::Due>> Fleet::find_due(const Pass& pass) {
  const Config& config = context_.config;
  SYZYGY_TRY(from_plan(lead_.refresh(pass.run)));
  const auto goal = SYZYGY_TRY(from_plan(lead_.goal(pass.next_step())));
  if (is_sign_up()) {  // its cost must not grow with the number of other tenants
    census_.surveyed.resize(outcome_.behind = census_.list.tenants.size());
    return std::vector<Due>(census_.surveyed.size(), Due{0, true, false});
  }
  census_ = SYZYGY_TRY(from_plan(take_census(context_, lead_, pass.run != nullptr)));
  if (pass.next != nullptr) SYZYGY_TRY(require_no_baseline_above(pass.next->step));
  outcome_.total = census_.surveyed.size();
  outcome_.behind = 0;
  outcome_.failed.clear();
  skipped_.failures.clear();
  ahead_.clear();
  step_ = pass.next != nullptr ? pass.next->step.id.value : "";
  // A tenant that fails after one deployment must not prevent the next, or a rollback, if that has no migrations.
  const bool leaves_post_deploy = config.pre_deploy && pass.run == nullptr;
  std::map<const SurveyedSteps*, Standing> standings;
  std::vector<Due> due;
  for (std::size_t i = 0; i < census_.surveyed.size(); ++i) {
    if (const Tenant& listed = census_.list.tenants[i]; listed.unusable && pass.skips_unusable) {
      ++outcome_.behind;
      skipped_.failures.push_back({listed.name, {plan_exit_code(*listed.unusable), *listed.unusable}});
      continue;
    }
    const Surveyed& surveyed = census_.surveyed[i];
    const auto [known, is_first] = standings.try_emplace(surveyed.steps.get());
    if (is_first) known->second = goal->standing_of(*surveyed.steps);
    const Standing& standing = known->second;
    const Due tenant = assess(i, standing);
    if (tenant.is_behind) {
      ++outcome_.behind;
      if (step_.empty() && config.revert_to.empty() && standing.lacks && tenant.can_wait) step_ = standing.lacks->value;
    } else if (!standing.surplus.empty()) {
      if (ahead_.empty()) first_surplus_ = standing.surplus.front();
      ahead_.push_back(census_.list.tenants[i].name);
    }
    const bool must_revoke = surveyed.has_open_claim && (pass.run != nullptr || !config.revert_to.empty());
    if (must_revoke || (tenant.is_behind && !(tenant.can_wait && leaves_post_deploy))) due.push_back(tenant);
  }
  std::ranges::sort(due, {}, [](const Due& tenant) { return std::pair(!tenant.has_other_text, tenant.index); });
  return due;
}

// ---- a pass

// The history of a standby may be outdated.
bool Fleet::is_observer() {
  if (context_.config.voter_only && !is_sign_up()) return true;
  const auto identity = lead_.target().identity(lead_.snapshot());
  return identity && identity->standby;
}

Attempt<void> Fleet::catch_up(const Pass& pass) {
  std::vector<Due> due = SYZYGY_TRY(find_due(pass));
  if (!due.empty() && pass.run == nullptr && is_observer()) {
    return fleet_failure(
        kExitElsewhere, kTenantsBehind,
        behind_text() +
            ", and this process only votes or reads from a standby. Run this command in a region that can apply.");
  }
  PassLock lock;
  if (!due.empty() && !is_sign_up()) SYZYGY_TRY(lock.take(context_, pass.stop));
  if (lock.has_waited() && !pass.stop.stop_requested()) due = SYZYGY_TRY(find_due(pass));
  if (!due.empty()) return visit_all(pass, due);
  // An earlier run may know more about a tenant that this one cannot read.
  if (skipped_.failures.empty()) report_activity(outcome_.behind > 0);
  return {};
}

Attempt<void> Fleet::visit_all(const Pass& pass, const std::vector<Due>& due) {
  Attempt<void> gate;  // stays closed for the rest of the pass
  bool is_held = false;
  FollowOptions options;
  options.is_sign_up = is_sign_up();
  if (args_.terminates_blocker) options.policy = applier::BlockedPolicy::kTerminate;
  options.may_break_old_code = [&] {
    if (gate) gate = check_pause();
    is_held = !gate;
    return gate;
  };
  TenantLockWaits lock_waits(pass.to_round, [this](std::optional<activity::TenantWait> wait) {
    wait_ = std::move(wait);
    report_activity();
  });
  options.on_progress = [&](const Tenant& tenant, const applier::Progress& progress) {
    lock_waits.note(tenant, progress);
    if (activity_ && progress.backfill != nullptr) activity_->backfill(to_activity(*progress.backfill), tenant.name);
  };
  Follower follower(lead_, census_.list, pass, std::move(options));
  const bool reverts = !context_.config.revert_to.empty();
  PassLog log(context_.reporter, !step_.empty() ? step_
                                 : reverts      ? "the steps that the lead lacks"
                                                : "the lead's steps");
  const std::size_t steps_before = outcome_.steps_done;
  std::size_t changed = 0;
  Visits visits;
  std::vector<TenantFailure>& failed = visits.failures;
  bool is_text_refused = false;
  Attempt<void> ended;
  for (const Due& tenant : due) {
    if (!gate && tenant.can_wait) continue;
    // Otherwise neither the earlier text nor the edited one would suit all tenants.
    if (is_text_refused && !tenant.has_other_text) break;
    const std::string& name = census_.list.tenants[tenant.index].name;
    report_activity();
    log.begin_tenant(name, outcome_.total - outcome_.behind, outcome_.total);
    is_held = false;
    const Attempt<void> visited = pass.stop.stop_requested() ? interruption() : visit(follower, log, tenant.index);
    lock_waits.end_wait();
    if (visited && tenant.is_behind) {
      --outcome_.behind;
      ++changed;
    }
    if (visited || (is_held && tenant.can_wait)) continue;
    // An error of the lead is not this tenant's, and would recur for every other.
    ended = pass.stop.stop_requested() ? interruption() : from_plan(lead_.refresh(pass.run));
    if (!ended) break;
    if (!tenant.is_behind) ++outcome_.behind;
    is_text_refused |= tenant.has_other_text && pass.next != nullptr;
    outcome_.failed.push_back(name);
    failed.push_back({name, visited.error()});
  }
  // After a refused text, the pass has left out other tenants, so it must fail in any case.
  if (ended && !failed.empty() && !is_text_refused && !is_sign_up()) forget_deleted(failed);
  report_activity();
  const bool has_news = !is_sign_up() && (outcome_.steps_done > steps_before || (!failed.empty() && !step_.empty()));
  log.end(has_news ? pass_summary(outcome_, reverts, changed) : "");
  if (!ended) return ended;
  if (!failed.empty()) return verdict(pass, visits);
  if (!gate) gate.error().error.message.insert(0, behind_text() + ": ");
  return gate;
}

Attempt<void> Fleet::visit(Follower& follower, PassLog& log, std::size_t index) {
  const Tenant& tenant = census_.list.tenants[index];
  Config config = SYZYGY_TRY(from_plan(tenant_config(context_.config, tenant)));
  config.local = is_local();
  config.target = config.local ? "" : target_name();
  const Context context{config, log, context_.stop, context_.quit, context_.database};
  Followed followed = follower.follow(context, tenant, census_.surveyed[index].token);
  outcome_.steps_done += followed.steps_done;
  for (applier::StepReport& report : followed.reports) {
    if (!report.tables.empty()) outcome_.steps[tenant.name].push_back(std::move(report));
  }
  return followed.result;
}

// A tenant that has left the list since the pass began no longer holds the release.
void Fleet::forget_deleted(std::vector<TenantFailure>& failures) {
  const auto listed = list_tenants(context_);
  if (!listed) return;
  std::vector<std::string> deleted;
  for (const Tenant& before : census_.list.tenants) {
    const auto may_be_same = [&](const Tenant& now) { return may_be_same_tenant(before, now); };
    if (std::ranges::count(outcome_.failed, before.name) == 0 || std::ranges::any_of(listed->tenants, may_be_same))
      continue;
    deleted.push_back(before.name);
    std::erase(outcome_.failed, before.name);
    std::erase_if(failures, [&](const TenantFailure& failed) { return failed.name == before.name; });
  }
  outcome_.total -= deleted.size();
  outcome_.behind -= deleted.size();
  if (!deleted.empty())
    context_.reporter.info("skipped " + tenant_names_text(deleted) + ", which the tenants query no longer lists");
}

// REQUIRES: a tenant has failed.
Attempt<void> Fleet::verdict(const Pass& pass, const Visits& visits) const {
  Attempt<void> verdict = visits.verdict();
  std::string& message = verdict.error().error.message;
  // A tenant's own message says only that its transaction was rolled back.
  if (pass.next == nullptr && !step_.empty()) {
    const std::size_t current = outcome_.total - outcome_.behind;
    message += "\nMigration " + step_ + " stays applied in the lead" +
               (current > 0 ? " and in " + quantity(current, "other tenant") : "") + ".";
  }
  std::vector<std::string> to_repair;
  for (const TenantFailure& failed : visits.failures) {
    if (needs_repair(failed.failure)) to_repair.push_back(failed.name);
  }
  message += "\nNo later step has run. " +
             (to_repair.empty() ? "Once the cause is resolved," : "Repair " + tenant_names_text(to_repair) + ", and") +
             " rerun this command.";
  if (to_repair.size() > kNamedForRepairMax) message += " Without --tenant, a command visits every tenant.";
  return verdict;
}

// The lead has passed the release gate, so only an operator's pause still holds its step.
Attempt<void> Fleet::check_pause() {
  const Config& config = context_.config;
  if (is_local() || args_.ignore_gate) return {};
  const std::string unasked = "the lead has a post-deploy step, and only the daemon knows whether those are paused";
  if (args_.break_glass) return exit_with(kExitGate, unasked + ". If they are not, pass --ignore-gate.");
  const auto client = SYZYGY_TRY(connect_());
  const auto seen =
      waiting_for_store(context_, [&](const Bound& bound) { return get_target(*client, target_name(), bound); });
  if (!seen && seen.error().reason == "TARGET_UNKNOWN") return {};
  if (!seen) return exit_with(exit_code(seen.error()), unasked + ": " + error_text(config, seen.error()));
  // The pause after a revert concerns steps that the lead no longer has.
  if (!seen->target().has_paused() || !seen->target().paused().steps().empty()) return {};
  return fleet_failure(kExitGate, kTenantsPaused,
                       "post-deploy migrations are paused. To resume them, as an operator, run: " +
                           migration::suggest(migration::suggested::kPresence, command_flags(config),
                                              {"gate", "--resume", "--target", target_name(), "--reason", "..."}));
}

// ---- reports

std::string Fleet::behind_text() const {
  return fmt::format("{} of {} {} behind the lead", outcome_.behind, quantity(outcome_.total, "tenant"),
                     outcome_.behind == 1 ? "is" : "are");
}

std::unexpected<Failure> Fleet::interruption() const {
  const int signal = context_.stop.signal();
  return fleet_failure(signal != 0 ? kExitSignalBase + signal : kExitSevered, reasons::kStopped,
                       "stopped while " + behind_text() + "; rerun this command to continue");
}

Attempt<void> Fleet::require_no_revert() const {
  const auto revert = lead_.unfinished_revert();
  if (!revert) return {};
  return fleet_failure(kExitGate, "REVERT_UNFINISHED",
                       "the revert of migration " + revert->id.value +
                           " has not reached every tenant, so no migration is applied. To finish it, rerun the command "
                           "with --revert-to.\nTo give it up, and apply " +
                           revert->id.value + " to those tenants again, run: " +
                           migration::suggest(migration::suggested::kMigrate, command_flags(context_.config),
                                              {"--post-deploy", "--to", revert->id.value, "--break-glass",
                                               "--ignore-gate", "--reason", "..."}));
}

// The baseline lacks a migration that is merged late, but may contain a post-deploy one that the lead has postponed.
// The histories do not tell these cases apart.
Attempt<void> Fleet::require_no_baseline_above(const Step& next) const {
  const auto is_later = [&](const migration::AppliedStep& row) {
    return !history::is_repeatable(row.id) && migration::IdOrder{}(next.id, row.id);
  };
  const auto is_later_baseline = [&](const migration::AppliedStep& row) {
    return row.id.value.ends_with(migration::kBaselineSuffix) && is_later(row);
  };
  const bool is_out_of_order = next.direction == Direction::kUp && !history::is_repeatable(next.id) &&
                               std::ranges::any_of(history::applied_steps(lead_.snapshot()), is_later);
  if (!is_out_of_order) return {};
  const StepId id = migration::migration_id(next.id);
  for (std::size_t i = 0; i < census_.surveyed.size(); ++i) {
    const auto& applied = census_.surveyed[i].steps->applied;
    const auto baseline = std::ranges::find_if(applied, is_later_baseline);
    if (baseline == applied.end() || StepSet(applied).contains(next.id)) continue;
    const Tenant& tenant = census_.list.tenants[i];
    const Config config = SYZYGY_TRY(from_plan(tenant_config(context_.config, tenant)));
    return fleet_failure(
        kExitPlan, "BELOW_TENANT_BASELINE",
        fmt::format("migration {} would not run in {}, which began with {}. Give the migration a version above that of "
                    "every baseline, and rerun the command.\n"
                    "If that baseline already contains the migration, record it there instead: {}",
                    id.value, tenant_names_text({tenant.name}), baseline->id.value,
                    migration::suggest(migration::suggested::kHistoryMarkApplied, command_flags(config), {id.value})));
  }
  return {};
}

void Fleet::warn_of_surplus() const {
  if (ahead_.empty() || lead_.unfinished_revert()) return;
  context_.reporter.warn(
      "the lead lacks migration " + first_surplus_.value + ", which is applied in " + tenant_names_text(ahead_) +
      ". If a run has failed or was interrupted, rerun it. The release gate judges only by the lead.");
}

void Fleet::report_activity(bool is_left_to_post_deploy) {
  if (!activity_) return;
  activity::Tenants tenants;
  tenants.total = static_cast<std::uint32_t>(outcome_.total);
  tenants.behind = static_cast<std::uint32_t>(outcome_.behind);
  tenants.failed = static_cast<std::uint32_t>(outcome_.failed.size());
  tenants.failed_names = outcome_.failed;
  tenants.step = step_;
  tenants.wait = wait_;
  tenants.work = is_left_to_post_deploy ? activity::Tenants::Work::kPostDeploy : tenants_work_of(context_.config);
  activity_->tenants(std::move(tenants));
}

}  // namespace syzygy::workflow
