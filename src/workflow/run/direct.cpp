#include "workflow/run/direct.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "applier/compare.h"
#include "applier/new_relations.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/single_step.h"
#include "migration/source/step_identity.h"
#include "workflow/pending/local_database.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/run/backfill_wait.h"
#include "workflow/run/backfill_worker.h"
#include "workflow/run/dropped_data.h"
#include "workflow/run/filtered_rows.h"
#include "workflow/run/row_counts.h"
#include "workflow/run/tool_history.h"
#include "workflow/tenants/fleet.h"
#include "workflow/tenants/fleet_target.h"
#include "workflow/text/messages.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

Ended direct_end(int code, std::string message) {
  const Outcome outcome = code == kExitOk              ? Outcome::kApplied
                          : code == kExitPlan          ? Outcome::kPlanFailed
                          : code == kExitIndeterminate ? Outcome::kIndeterminate
                                                       : Outcome::kFailed;
  return {code, outcome, std::move(message)};
}

Ended direct_end(const Error& error) {
  Ended ended = direct_end(plan_exit_code(error), error.message);
  ended.reason = error.reason;
  return ended;
}

Ended direct_interruption(const Context& context) {
  return direct_end(kExitSignalBase + context.stop.signal(),
                    "interrupted by a signal; any open transaction was rolled back. Rerun this command to continue");
}

// Why a run ended. The message of a success is left to the caller.
struct DirectEnding {
  const Context& context;
  const Migrations& migrations;
  std::string step;           // at which it ended
  std::string applied_steps;  // see applied_steps_line()

  Ended operator()(const applier::Completed&) const { return direct_end(kExitOk, ""); }
  Ended operator()(const applier::Changed& changed) const {
    return direct_end(kExitFailed, changed.detail + ". Rerun this command to recompute the plan");
  }
  Ended operator()(const applier::FencedOut&) const {
    return direct_end(kExitFailed, "another run claimed the target during step " + step + "; rerun this command");
  }
  Ended operator()(const applier::StepFailed& failed) const {
    return direct_end(kExitFailed, migrations.failure_text(StepId{step}, failed) + applied_steps);
  }
  Ended operator()(const applier::Cancelled&) const {
    Ended ended = direct_interruption(context);
    ended.message += applied_steps;
    return ended;
  }
  Ended operator()(const applier::NotPending&) const {
    return direct_end(kExitFailed, "step " + step + " is no longer pending; rerun this command");
  }
  Ended operator()(const applier::ConnectionUnstable& unstable) const {
    return direct_end(kExitFailed, unstable_text(step, unstable) + applied_steps);
  }
  Ended operator()(const applier::PartlyApplied&) const {
    const migration::CommandFlags flags = command_flags(context.config);
    return direct_end(kExitIndeterminate,
                      partly_applied_text(step) + ". Inspect the database. If the step is complete, run " +
                          migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", step}) +
                          "; if it can run again, run " +
                          migration::suggest(migration::suggested::kHistoryRepair, flags, {step}) + applied_steps);
  }
  Ended operator()(const applier::Unsettled& unsettled) const {
    return direct_end(kExitIndeterminate,
                      unsettled_text(step, unsettled.why ? unsettled.why->message : "interrupted by a signal"));
  }
};

// "2 applied, 1 deferred to post-deploy", or "1 reverted, 1 applied".
std::string direct_summary(const Config& config, const migration::MigrationPlan& plan) {
  const std::vector<Step>& steps = plan.plan.steps;
  const auto reverted = static_cast<std::size_t>(std::ranges::count(steps, Direction::kDown, &Step::direction));
  if (reverted > 0 && reverted < steps.size()) {
    return count_text(reverted, true) + ", " + count_text(steps.size() - reverted, false);
  }
  return count_text(steps.size(), reverted > 0 || !config.revert_to.empty()) + deferred_text(plan);
}

class DirectRun {
 public:
  DirectRun(const Context& context, Migrations& migrations, const MigrateOptions& args, const DirectPlanner& planner)
      : context_(context), config_(context.config), migrations_(migrations), args_(args), planner_(planner) {}

  Ended run() {
    if (auto over = read_plan()) return std::move(*over);
    const applier::BreakGlass request = claim_request();
    if (args_.break_glass) {
      context_.reporter.warn("break-glass run: applying without the daemon; other runs for this target must wait");
    }
    const auto say = [&](const applier::Progress& progress) { report_progress(context_.reporter, "", progress); };
    const auto begun = migrations_.target().break_glass_begin(request, say, context_.quit);
    if (const Error* error = std::get_if<Error>(&begun)) {
      return error->reason == "COORDINATED" ? direct_end(*error) : direct_end(kExitDatabase, error->message);
    }
    if (std::holds_alternative<applier::ClaimCancelled>(begun)) return direct_interruption(context_);
    if (const auto* blocked = std::get_if<applier::ClaimBlocked>(&begun)) {
      return direct_end(kExitElsewhere,
                        "blocked by " + blocked->blocker.session + "; wait for it or end it, then rerun this command");
    }
    const auto& started = std::get<applier::BreakGlassStarted>(begun);
    Ended ended = apply(request, started);
    ended.round_id = request.round.value;
    ended.token = started.token.value;
    const auto released = migrations_.target().break_glass_end();
    if (ended.exit_code != kExitOk) return ended;
    if (!released) return direct_end(kExitIndeterminate, released.error().message);
    if (const auto replayed = migrations_.await_replicas(context_); !replayed) {
      context_.reporter.info(ended.message);
      ended.exit_code = kExitDatabase;
      ended.outcome = Outcome::kReplicaBehind;
      ended.message = replayed.error().message;
    }
    return ended;
  }

 private:
  // Ends the run without a claim if there is nothing to do. The plan is discarded before the real one is computed under
  // the fence, because both may be large.
  std::optional<Ended> read_plan() {
    if (auto prepared = migrations_.target().prepare(); !prepared) {
      return direct_end(kExitDatabase, prepared.error().message);
    }
    const auto snapshot = migrations_.read_history();
    if (!snapshot) return direct_end(snapshot.error());
    const auto plan = planner_(*snapshot);
    if (!plan) return direct_end(plan.error());
    if (!plan->steps.empty()) {
      // The notes only refine `redo`. A role that may not write them can still migrate.
      if (config_.local) static_cast<void>(migrations_.target().note_local_steps(plan->steps));
      return std::nullopt;
    }
    Ended ended = direct_end(
        kExitOk, plan->held_back.empty() ? "nothing to do: no migration is pending" : direct_summary(config_, *plan));
    ended.outcome = Outcome::kNothingPending;
    return ended;
  }

  [[nodiscard]] applier::BreakGlass claim_request() const {
    applier::BreakGlass request;
    request.local = config_.local;
    request.incarnation = random_incarnation();
    request.round =
        RoundId{std::string(config_.local ? history::kLocalRoundPrefix : "break-glass-") + request.incarnation.value};
    request.who = (config_.party.empty() ? "" : config_.party + " ") + actor_of(config_);
    request.reason = config_.reason;
    request.attest_stopped = args_.attest_stopped;
    request.policy = args_.terminates_blocker ? applier::BlockedPolicy::kTerminate : applier::BlockedPolicy::kWait;
    request.wait_max = database_wait_limit(config_);
    return request;
  }

  [[nodiscard]] std::optional<Ended> refusal(const migration::MigrationPlan& plan,
                                             const history::Snapshot& snapshot) const {
    // No old code runs against a development database, or before a first deployment.
    const bool gated = !config_.local && !args_.ignore_gate && plan.first_deployment_reason.empty();
    for (const Step& step : plan.plan.steps) {
      if (const auto* mark = applier::unfinished(snapshot, step.id)) {
        return direct_end(kExitIndeterminate,
                          applier::left_unfinished(*mark, command_flags(config_)) + ". Nothing was applied.");
      }
      if (!gated || step.stage == Stage::kPreDeploy) continue;
      const bool known = step.stage == Stage::kPostDeploy;
      return direct_end(kExitGate, "step " + step.id.value + (known ? " is post-deploy" : " may break old code") +
                                       ", and the release gate cannot check for old code without the daemon; pass " +
                                       (known ? "--pre-deploy to defer it, or " : "") +
                                       "--ignore-gate if you have verified that the old code has stopped");
    }
    return std::nullopt;
  }

  // REQUIRES: the claim.
  Ended apply(const applier::BreakGlass& claim, const applier::BreakGlassStarted& started) {
    const auto plan = planner_(started.snapshot);
    if (!plan) return direct_end(plan.error());
    if (const auto refused = refuses_tool_run(migrations_, *plan, started.snapshot)) return direct_end(*refused);
    if (auto refused = refusal(*plan, started.snapshot)) return std::move(*refused);
    if (const std::string why = why_all_stages(config_, *plan); !why.empty()) context_.reporter.info(why);
    history::RunInfo info;
    info.round = claim.round;
    info.token = started.token;
    info.incarnation = claim.incarnation;
    info.who = (config_.rehearse ? "rehearsal: " : config_.local ? "local: " : "break-glass: ") + claim.who;
    const applier::RunRequest request =
        direct_request(config_, std::move(info), migrations_.directory(), *plan, started.snapshot);
    FleetTarget target(migrations_.target(), migrations_, request);
    const bool has_clients = may_have_prepared_statements(config_, migrations_.directory(), *plan);
    RowCountReporter row_counts(context_, migrations_.target());
    const auto summary = target.apply_steps(
        row_counts.added_to(reporting_observer(context_.reporter, plan->plan, migrations_.directory(), has_clients)),
        context_.quit);
    if (!summary) return end_before_step(summary.error());
    Ended ended = end_of_direct_run(context_, migrations_, *plan, *summary);
    if (ended.exit_code != kExitOk) return ended;
    if (const auto finished = target.finish(context_.quit); !finished)
      migrations_.fleet()->set_run_failure(finished.error());
    if (config_.local && !plan->steps.empty()) warn_if_unwritten(plan->steps.back());
    ended.message =
        direct_summary(config_, *plan) +
        (config_.local || config_.rehearse
             ? " in " + migrations_.describe()
             : fmt::format(" (fencing token {}); the daemon records this run at the next join", started.token.value));
    return ended;
  }

  Ended end_before_step(const TenantsNotReady& tenants) {
    migrations_.fleet()->set_run_failure(tenants.failure);
    Ended ended = direct_end(kExitFailed, tenants.failure.error.message);
    ended.steps_done = tenants.index;
    ended.by_this_process = tenants.index > 0;
    return ended;
  }

  // The file that `syzygy new` has just created is easily applied before it is written.
  void warn_if_unwritten(const migration::PlannedStep& step) const {
    const std::vector<migration::Migration>& all = migrations_.directory();
    if (step.step.direction != Direction::kUp || !step.statements.empty() || step.step.id != all.back().id) return;
    if (!all.back().up.captured.records.empty()) return;
    context_.reporter.warn(
        step.file + " has no statements, and is now recorded as applied. Before you edit it, run: " +
        migration::suggest(
            migration::suggested::kMigrate, command_flags(config_),
            {"--revert-to", all.size() > 1 ? migration::migration_id(all[all.size() - 2].id).value : "zero"}));
  }

  const Context& context_;
  const Config& config_;
  Migrations& migrations_;
  const MigrateOptions& args_;
  const DirectPlanner& planner_;
};

// A copy has no worker. Backfills that an operator has paused or cancelled stay so.
Attempt<void> complete_queued_backfills(const Context& context, Migrations& migrations) {
  ActivityReporter activity(context.config);
  const auto backfills = SYZYGY_TRY(from_plan(migrations.target().backfills()));
  for (const history::BackfillRecord& backfill : backfills) {
    if (!backfill.background || backfill.complete || backfill.control != history::BackfillControl::kRun) continue;
    SYZYGY_TRY(work_on_backfills(context, {.step = backfill.step.id.value}, migrations.target(), activity,
                                 migrations.known()));
  }
  return {};
}

// Whether the error is that the last applied migration was edited.
bool is_edit_of_last(const Error& error, const history::Snapshot& snapshot, Migrations& migrations) {
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  const migration::AppliedStep* last = migration::last_applied(applied);
  if (error.reason != "STEP_CHANGED" || last == nullptr) return false;
  const StepId id{error.metadata.at("id")};
  if (!migration::belongs_to(last->id, id) || error.metadata.contains(migration::kHalfFinishedKey)) return false;
  const auto then = migrations.target().local_step(*last);
  return then && !migration::is_another_migration(*migration::find_migration(migrations.directory(), id), *last, *then);
}

}  // namespace

applier::RunRequest direct_request(const Config& config, history::RunInfo run,
                                   const std::vector<migration::Migration>& directory,
                                   const migration::MigrationPlan& plan, const history::Snapshot& claimed) {
  applier::RunRequest request;
  request.run = std::move(run);
  request.run.first_deployment = !plan.first_deployment_reason.empty() && plan.plan.stage == PlanStage::kAll;
  request.run.empty_database = claimed.is_of_empty_database();
  request.run.new_relations = applier::new_relations(claimed, plan.steps);
  request.run.directory = history::known_steps(directory);
  request.plan = plan.plan.steps;
  request.pending = plan.steps;
  request.allow_filtered_rows = steps_allowing_filtered_rows(config, directory, plan);
  request.keep = keep_modes(config, directory, plan, claimed);
  request.settle_max = database_wait_limit(config);
  return request;
}

Ended end_of_direct_run(const Context& context, const Migrations& migrations, const migration::MigrationPlan& plan,
                        const applier::RunSummary& summary) {
  const Step step = summary.index < plan.steps.size() ? plan.steps[summary.index].step : Step{};
  Ended ended = std::visit(DirectEnding{context, migrations, step.id.value, applied_steps_line(step)}, summary.ending);
  ended.steps_done = summary.index;
  ended.by_this_process = summary.index > 0;
  return ended;
}

Result<Ended> run_direct(const Context& context, Migrations& migrations, const MigrateOptions& args,
                         const DirectPlanner& planner) {
  if (context.config.local) {  // before anything is written, and also if nothing is pending
    SYZYGY_TRY(migrations.target().refuse_coordinated());
    SYZYGY_TRY(record_splits(context, migrations));
  }
  // In an emergency, the operator needs the result now.
  BackfillWait backfills(context, migrations, context.config.local ? context.config.timeout : Duration{0});
  Ended ended;
  do {
    ended = DirectRun(context, migrations, args, planner).run();
    if (context.config.rehearse && context.config.revert_to.empty() && ended.exit_code == kExitOk) {
      const auto completed = complete_queued_backfills(context, migrations);
      if (!completed) ended = direct_end(completed.error().exit_code, completed.error().error.message);
    }
  } while (backfills.runs_again(ended));
  update_tool_history(context, migrations, ended);
  ended.steps = step_reports(migrations.target());
  return ended;
}

Result<Ended> run_direct(const Context& context, Migrations& migrations, const MigrateOptions& args) {
  const migration::CommandFlags flags = command_flags(context.config);
  bool is_first_plan = true;
  const auto planner = [&](const history::Snapshot& snapshot) -> Result<migration::MigrationPlan> {
    auto plan = migrations.plan(snapshot, flags);
    if (!plan && context.config.local && is_edit_of_last(plan.error(), snapshot, migrations)) {
      plan.error().message +=
          "\nTo revert it and apply the new version, run: " + migration::suggest(migration::suggested::kRedo, flags);
    }
    if (!plan) return plan;
    SYZYGY_TRY(migrations.check_java(snapshot));
    SYZYGY_TRY(migrations.check_applicable(*plan));
    if (!std::exchange(is_first_plan, false)) return plan;
    SYZYGY_TRY(
        admit_release(context, migrations.directory(), *plan, std::bind_front(&Migrations::holds_data, &migrations)));
    return plan;
  };
  auto ended = SYZYGY_TRY(run_direct(context, migrations, args, planner));
  attend_to_copies(context, migrations, ended, nullptr);
  warn_of_hidden_columns(context, migrations, ended);
  return ended;
}

}  // namespace syzygy::workflow
