#include "workflow/tenants/follower.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "applier/compare.h"
#include "base/kill_point.h"
#include "migration/effects/operation_traits.h"
#include "migration/source/step_identity.h"
#include "migration/sql/builtins.h"
#include "migration/sql/generated/split_output.h"
#include "workflow/pending/local_database.h"
#include "workflow/run/direct.h"
#include "workflow/run/dropped_data.h"
#include "workflow/run/row_counts.h"
#include "workflow/run/tool_history.h"
#include "workflow/tenants/guards.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr int kTenantTurnsMax = 12;  // after that many, the tenant counts as failed

Result<Migrations> open_tenant_to_apply(const Context& context, const Goal& goal) {
  auto migrations = SYZYGY_TRY(Migrations::open(context, *goal.files(), Reach::kToClaim));
  applier::Target& target = migrations.target();
  if (const auto fencing = SYZYGY_TRY(target.fencing()); !fencing.outside_transaction) {
    return failure(ErrorCode::kFailedPrecondition, "DATABASE_NEEDS_DIRECT_CONNECTION",
                   "tenants need a direct connection: " + fencing.why_not + ". Use the server's own address.");
  }
  if (context.config.local) {
    SYZYGY_TRY(target.refuse_coordinated());
    SYZYGY_TRY(record_splits(context, migrations));
  }
  SYZYGY_TRY(target.prepare());
  return migrations;
}

// The process that has claimed the tenant may be alive, so it gets time to finish before this one claims again.
void await_other_follower(Migrations& migrations, Duration patience, const std::stop_token& stop) {
  for (const db::Deadline deadline(patience); !deadline.over();) {
    const auto snapshot = migrations.target().snapshot();
    if (!snapshot || !has_open_claim(*snapshot) || !db::pause(migrations.options().poll_interval, stop)) return;
  }
}

// A tenant that was unlisted or dumped during a rollback still has the drop that the lead has reverted. The old
// release, which the lead permits again, would fail there.
Attempt<void> check_no_missed_revert(const Config& config, const Lead& lead, const history::Snapshot& tenant) {
  for (const history::AppliedRow& row : tenant.applied) {
    if (row.step.stage != Stage::kPostDeploy || !lead.has_reverted(row.step.id)) continue;
    const StepId id = migration::migration_id(row.step.id);
    std::optional<StepId> previous;
    for (const history::AppliedRow& kept : lead.snapshot().applied) {
      const StepId other = migration::migration_id(kept.step.id);
      const migration::IdOrder precedes;
      if (!history::is_repeatable(other) && precedes(other, id) && (!previous || precedes(*previous, other)))
        previous = other;
    }
    return exit_with(kExitPlan,
                     "it has post-deploy migration " + row.step.id.value +
                         ", which the lead has reverted. In a release that contains that migration, run: " +
                         migration::suggest(migration::suggested::kMigrate, command_flags(config),
                                            {"--revert-to", previous ? previous->value : "zero", "--pre-deploy"}));
  }
  return {};
}

// If the application's own tool migrates at startup, its history table also lists the deferred steps, so that the tool
// leaves them alone. The tenant's table must list the same ones as the lead's.
Attempt<void> record_ahead_like_lead(const Config& config, Migrations& migrations, const Goal& goal) {
  if (goal.recorded_ahead().empty()) return {};
  const std::vector<history::KnownStep> known = migrations.known();
  history::ListingGoal listing;
  for (std::size_t i = 0; i < known.size(); ++i) {
    if (std::ranges::count(goal.recorded_ahead(), known[i].id) == 0) continue;
    listing.count = i + 1;
    listing.deferred.push_back(known[i].id);
  }
  if (config.pre_deploy) listing.unfinished = listing.deferred;
  SYZYGY_TRY(from_plan(migrations.target().record_ahead(known, listing, actor_of(config))));
  return {};
}

// The last step of a sign-up normally records its end. If an interrupted sign-up lacked only steps that the lead has
// reverted since, there is no such step.
Result<void> end_first_deployment(const Context& context, const history::RunInfo& run) {
  const auto session = SYZYGY_TRY(open_session(context));
  return session->with_retries<void>("record the end of the sign-up", [&]() -> db::Sql<void> {
    SYZYGY_TRY(session->db().begin_write());
    SYZYGY_TRY(session->ledger().lock_row());
    SYZYGY_TRY(session->ledger().write_outcome(run, history::Outcome::kSucceeded));
    return session->db().commit();
  });
}

bool has_unfinished_sign_up(const history::Snapshot& tenant) {
  return tenant.first_deployment && tenant.first_deployment->in_progress;
}

bool lacks_pre_deploy_step(const history::Snapshot& lead, const history::Snapshot& tenant, const Goal& goal) {
  const Goal of_lead({history::applied_steps(lead), {}, {}}, goal.files());
  return of_lead.standing_of({history::applied_steps(tenant), {}, {}}).lacks_pre_deploy;
}

// A session compiles a shared PL/pgSQL function once, with the types of the tenant that calls it first. After such a
// step, the next tenant therefore needs a new session.
bool may_run_routines(const migration::PlannedStep& step) {
  namespace op = migration::op;
  const auto runs_code = [](const migration::Action& action) {
    return has_unknown_effects(action) || action.is<op::Query, op::Truncate, op::Maintenance, op::Reindex,
                                                    op::ValidateConstraint, op::AlterColumnType, op::Attach>();
  };
  const auto is_routine = [](const migration::ObjectName& name) {
    return name.kind == migration::ObjectKind::kFunction && !migration::volatility_of(name.name) &&
           !migration::is_split_helper(name.name);
  };
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    if (std::ranges::any_of(step.analyses[i].names, is_routine)) return true;
    if (std::ranges::any_of(step.analyses[i].actions, runs_code) && !migration::is_split_block(step.statements[i].text))
      return true;
  }
  return false;
}

// Does for a tenant what a run without tenants does after its last step.
Attempt<void> complete_tenant(const Context& context, Migrations& migrations, const Goal& goal, bool has_applied) {
  const Config& config = context.config;
  if (!config.revert_to.empty()) {
    Ended ended{.outcome = Outcome::kApplied, .by_this_process = has_applied};
    update_tool_history(context, migrations, ended);
    if (ended.exit_code != kExitOk) return exit_with(ended.exit_code, ended.message);
    return {};
  }
  migrations.update_history(actor_of(config), has_applied);
  if (migrations.target().had_copies()) {
    migrations.target().tidy_copies(
        [&](const applier::Progress& progress) { report_progress(context.reporter, "", progress); }, context.quit);
  }
  return record_ahead_like_lead(config, migrations, goal);
}

std::unexpected<Failure> waits_for_own_backfill(const Config& config, const migration::WaitingStep& step) {
  return exit_with(kExitGate, "migration " + step.id.value + " (" + step.why + ") waits for backfill " +
                                  step.backfill.value + ". To complete that, run: " +
                                  migration::suggest(migration::suggested::kBackfillRun, command_flags(config)));
}

}  // namespace

Followed Follower::follow(const Context& context, const Tenant& tenant, Token seen) {
  Visit visit{context, tenant, seen};
  visit.followed.result = take_turns(visit);
  if (!visit.followed.result || visit.has_run_routines) sessions_.close_spare();
  return std::move(visit.followed);
}

// A sign-up also takes the step that the lead is about to commit, because the applier may not list the tenants again.
Attempt<std::shared_ptr<const Goal>> Follower::current_goal() {
  return from_plan(lead_.goal(options_.is_sign_up ? lead_.imminent_step() : pass_.next_step()));
}

Attempt<void> Follower::take_turns(Visit& visit) {
  for (int number = 1; number <= kTenantTurnsMax; ++number) {
    const auto goal = SYZYGY_TRY(current_goal());
    auto migrations = SYZYGY_TRY(from_plan(open_tenant_to_apply(visit.context, *goal)));
    applier::Target& target = migrations.target();
    const TenantClaim claim = SYZYGY_TRY(claim_tenant(visit.context, target, visit.token, options_.policy, pass_.stop,
                                                      std::bind_front(options_.on_progress, std::cref(visit.tenant))));
    visit.token = claim.run.token;
    const Attempt<Turn> turn = take_turn(visit, migrations, claim, *goal);
    std::ranges::move(step_reports(target), std::back_inserter(visit.followed.reports));
    if (!std::exchange(visit.has_outcome, false)) close_claim(target, claim.run);
    if (SYZYGY_TRY(turn) == Turn::kDone) return {};
    SYZYGY_TRY(from_plan(lead_.refresh(pass_.run)));
    // The patience grows, so that two processes cannot keep interrupting a long step.
    const Duration patience = std::min(migrations.options().lease * number * number, visit.context.config.timeout);
    if (*turn == Turn::kDisplaced) await_other_follower(migrations, patience, pass_.stop);
  }
  return exit_with(kExitElsewhere, "other runs keep changing it; wait until they have ended");
}

Attempt<Follower::Turn> Follower::take_turn(Visit& visit, Migrations& migrations, const TenantClaim& claim,
                                            const Goal& opened_for) {
  const Config& config = visit.context.config;
  SYZYGY_TRY(from_plan(lead_.refresh(pass_.run)));
  const auto goal = SYZYGY_TRY(current_goal());
  if (goal->files() != opened_for.files()) return Turn::kFilesChanged;
  SYZYGY_TRY(from_plan(migrations.accept_history(claim.snapshot)));
  SYZYGY_TRY(check_reverts(config, claim.snapshot));

  const TenantState state{config, visit.tenant.schema, migrations, claim.snapshot,
                          was_new(visit, claim.snapshot, *goal)};
  const auto planned = SYZYGY_TRY(from_plan(planner_.plan(state, goal)));
  visit.last_plan = planned;
  if (!planned->plan.steps.empty()) {
    SYZYGY_TRY(admit(visit, migrations, claim, *planned));
    SYZYGY_KILL_POINT("tenant.before_steps");
    if (const Turn turn = SYZYGY_TRY(apply(visit, migrations, claim, *planned)); turn != Turn::kDone) return turn;
    SYZYGY_KILL_POINT("tenant.after_steps");
  } else if (options_.is_sign_up && has_unfinished_sign_up(claim.snapshot)) {
    SYZYGY_TRY(from_plan(end_first_deployment(visit.context, claim.run)));
  }
  if (!planned->plan.waiting.empty()) return waits_for_own_backfill(config, planned->plan.waiting.front());
  if (planned->is_of_new_tenant() && !goal->unknown().empty()) {
    visit.context.reporter.warn("skipped the lead's migration " + goal->unknown().front().value +
                                ", whose file no longer exists");
  }
  SYZYGY_TRY(complete_tenant(visit.context, migrations, *goal, !planned->plan.steps.empty()));
  return Turn::kDone;
}

Attempt<void> Follower::check_reverts(const Config& config, const history::Snapshot& tenant) const {
  const bool reverts = !config.revert_to.empty();
  if (options_.is_sign_up || (config.pre_deploy && !reverts)) SYZYGY_TRY(check_no_missed_revert(config, lead_, tenant));
  // Without the lead's fence, this process cannot keep the lead from committing a step that the tenant would then lack.
  const std::optional<Step> imminent = lead_.imminent_step();
  if (!reverts || !imminent || pass_.run != nullptr) return {};
  return exit_with(kExitElsewhere, "another run may be about to apply " + imminent->id.value +
                                       " to the lead. Let that run finish, or rerun it, before you revert.");
}

// Whether no release uses the tenant yet, although it may already have a history. Such a tenant takes post-deploy steps
// during a pause, and keeps no copies. The planner itself recognises a tenant without any history.
bool Follower::was_new(const Visit& visit, const history::Snapshot& tenant, const Goal& goal) const {
  // The steps of an earlier turn do not put a tenant into use. Nor is any in use during the lead's first deployment.
  const bool began_as_new = visit.last_plan != nullptr ? visit.last_plan->is_of_new_tenant()
                                                       : pass_.run != nullptr && pass_.run->first_deployment;
  if (began_as_new) return true;
  // After an interrupted sign-up, a tenant that lacks only post-deploy steps works, and so may have been put into use.
  return has_unfinished_sign_up(tenant) &&
         (options_.is_sign_up || lacks_pre_deploy_step(lead_.snapshot(), tenant, goal));
}

// Makes the checks that come before the tenant's first step.
Attempt<void> Follower::admit(const Visit& visit, Migrations& migrations, const TenantClaim& claim,
                              const TenantPlan& planned) const {
  bool is_gated = false;
  for (const Step& step : planned.plan.plan.steps) {
    if (const history::BegunStep* mark = applier::unfinished(claim.snapshot, step.id)) {
      return exit_with(kExitIndeterminate, applier::left_unfinished(*mark, command_flags(visit.context.config)));
    }
    is_gated |= step.stage != Stage::kPreDeploy;
  }
  SYZYGY_TRY(from_plan(confine_plan(visit.context, list_, migrations, planned.plan)));
  SYZYGY_TRY(
      from_plan(migration::check_tool_steps(planned.plan, planned.directory, tool_step_rules(visit.context.config))));
  return is_gated && !planned.is_of_new_tenant() ? options_.may_break_old_code() : Attempt<void>{};
}

Attempt<Follower::Turn> Follower::apply(Visit& visit, Migrations& migrations, const TenantClaim& claim,
                                        const TenantPlan& planned) const {
  const Context& context = visit.context;
  const migration::MigrationPlan& plan = planned.plan;
  history::RunInfo run = claim.run;
  run.who = pass_.run != nullptr ? pass_.run->who : actor_of(context.config);
  const applier::RunRequest request =
      direct_request(context.config, std::move(run), planned.directory, plan, claim.snapshot);
  applier::RunObserver observer = reporting_observer(context.reporter, plan.plan, {}, false);
  observer.on_applied = [](const migration::PlannedStep&, std::optional<Duration>) {};  // PassLog sums them up
  observer.on_progress = [&, report = observer.on_progress](std::size_t index, const applier::Progress& progress) {
    report(index, progress);
    options_.on_progress(visit.tenant, progress);
  };
  visit.has_run_routines |= std::ranges::any_of(plan.steps, may_run_routines);
  RowCountReporter row_counts(context, migrations.target());
  const applier::RunSummary summary =
      applier::apply_steps(migrations.target(), request, row_counts.added_to(observer), pass_.stop);
  visit.followed.steps_done += summary.index;
  if (const auto* completed = std::get_if<applier::Completed>(&summary.ending)) {
    visit.has_outcome = completed->outcome_written;
    return Turn::kDone;
  }
  if (std::holds_alternative<applier::FencedOut>(summary.ending)) return Turn::kDisplaced;
  const Ended ended = end_of_direct_run(context, migrations, plan, summary);
  return exit_with(ended.exit_code, ended.message);
}

}  // namespace syzygy::workflow
