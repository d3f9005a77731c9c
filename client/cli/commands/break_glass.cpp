// syzygy migrate --break-glass: applies migrations without the daemon, in an emergency. The fence still excludes other
// appliers.
#include <fmt/format.h>

#include <utility>

#include "applier/compare.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/plan.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/messages.h"
#include "client/cli/output/progress.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/driver.h"
#include "client/cli/run/migrations.h"
#include "migration/plan/stage_order.h"

namespace syzygy::cli {
namespace {

int left(const Context& context) {
  return fail(context, kExitSignalBase + context.stop.signal(),
              "interrupted by a signal; any open transaction was rolled back. Rerun this command to continue");
}

// Prints why a run ended, unless it succeeded, and returns the exit code.
struct ExitCodeOf {
  const Context& context;
  const Migrations& migrations;
  std::string step;  // at which it ended

  int operator()(const migration::Completed&) const { return kExitOk; }
  int operator()(const migration::Changed& changed) const {
    return fail(context, kExitFailed, changed.detail + ". Rerun this command to recompute the plan");
  }
  int operator()(const migration::FencedOut&) const {
    return fail(context, kExitFailed, "another run claimed the target during step " + step + "; rerun this command");
  }
  int operator()(const migration::StepFailed& failed) const {
    return fail(context, kExitFailed, migrations.in_tool_syntax(failed.message));
  }
  int operator()(const migration::Cancelled&) const { return left(context); }
  int operator()(const migration::NotPending&) const {
    return fail(context, kExitFailed, "step " + step + " is no longer pending; rerun this command");
  }
  int operator()(const migration::ConnectionUnstable& unstable) const {
    return fail(context, kExitFailed, unstable_text(step, unstable));
  }
  int operator()(const migration::PartlyApplied&) const {
    const CommandFlags flags = command_flags(context.settings);
    return fail(context, kExitIndeterminate,
                partly_applied_text(step) + ". Inspect the database. If the step is complete, run " +
                    suggest(suggested::kHistoryAdopt, flags, {"--at", step}) + "; if it can run again, run " +
                    suggest(suggested::kHistoryRepair, flags, {step}));
  }
  int operator()(const migration::Unsettled& unsettled) const {
    return fail(context, kExitIndeterminate,
                unsettled_text(step, unsettled.why ? unsettled.why->message : "interrupted by a signal"));
  }
};

int apply_all(const Context& context, Migrations& migrations, const MigrationPlan& plan, migration::RunInfo run) {
  migration::RunRequest request;
  request.run = std::move(run);
  request.plan = plan.plan.steps;
  request.pending = plan.steps;
  request.settle_max = database_wait_limit(context.settings);
  const migration::RunSummary summary = migration::apply_steps(
      migrations.target(), request, printing_observer(context.reporter, plan.plan), context.quit);
  const std::string step = summary.index < plan.steps.size() ? plan.steps[summary.index].step.id.value : "";
  return std::visit(ExitCodeOf{context, migrations, step}, summary.ending);
}

}  // namespace

int run_break_glass(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.reason, "--reason", "the daemon's host is down, INC-1234")) return code;
  auto opened = Migrations::open(context, Reach::kPatiently);
  if (!opened) return fail(context, plan_exit_code(opened.error()), opened.error().message);
  Migrations& migrations = *opened;
  if (auto prepared = migrations.target().prepare(); !prepared)
    return fail(context, kExitDatabase, prepared.error().message);
  // This plan is discarded before the real one is computed under the fence, because both may be large.
  if (const auto current = migrations.look_before_applying(); !current) {
    return fail(context, plan_exit_code(current.error()), current.error().message);
  } else if (current->plan.steps.empty()) {
    const std::string deferred = deferred_text(current->plan);
    context.reporter.say(deferred.empty() ? "nothing to do: no migration is pending"
                                          : count_text(0, !s.revert_to.empty()) + deferred);
    return kExitOk;
  }

  migration::BreakGlass request;
  request.incarnation = random_incarnation();
  request.round = RoundId{"break-glass-" + request.incarnation.value};
  request.who = (s.party.empty() ? "" : s.party + " ") + actor_of(s);
  request.reason = s.reason;
  request.attest_stopped = args.attest_stopped;
  request.policy =
      args.on_blocked == "terminate" ? migration::BlockedPolicy::kTerminate : migration::BlockedPolicy::kWait;
  request.wait_max = database_wait_limit(s);
  const auto say = [&](const migration::Progress& progress) { print_progress(context.reporter, "", progress); };
  context.reporter.warn("break-glass run: applying without the daemon; other runs for this target must wait");
  auto begun = migrations.target().break_glass_begin(request, say, context.quit);
  if (const Error* error = std::get_if<Error>(&begun)) return fail(context, kExitDatabase, error->message);
  if (std::holds_alternative<migration::ClaimCancelled>(begun)) return left(context);
  if (const auto* blocked = std::get_if<migration::ClaimBlocked>(&begun)) {
    return fail(context, kExitElsewhere,
                "blocked by " + blocked->blocker.session + "; wait for it or end it, then rerun this command");
  }
  const auto& started = std::get<migration::BreakGlassStarted>(begun);
  const auto give_up = [&](int code, const std::string& why) {
    static_cast<void>(migrations.target().break_glass_end());
    return fail(context, code, why);
  };
  auto plan = migrations.plan(started.snapshot, command_flags(s));
  if (!plan) return give_up(kExitPlan, plan.error().message);
  if (auto ordered = check_stage_order(*plan, command_flags(s)); !ordered)
    return give_up(kExitPlan, ordered.error().message);
  for (const PlannedStep& step : plan->steps) {
    if (const auto* mark = migration::unfinished(started.snapshot, step.step.id)) {
      return give_up(kExitIndeterminate,
                     migration::left_unfinished(*mark, command_flags(s)) + ". Nothing was applied.");
    }
    const bool no_old_code = !plan->first_deployment_reason.empty();  // a first deployment
    if (step.step.stage != Stage::kPreDeploy && !args.ignore_gate && !no_old_code) {
      const bool known = step.step.stage == Stage::kPostDeploy;
      return give_up(kExitGate, "step " + step.step.id.value + (known ? " is post-deploy" : " may break old code") +
                                    ", and the release gate cannot check for old code without the daemon; pass " +
                                    (known ? "--pre-deploy to defer it, or " : "") +
                                    "--ignore-gate if you have verified that the old code has stopped");
    }
  }
  migration::RunInfo run;
  run.round = request.round;
  run.token = started.token;
  run.incarnation = request.incarnation;
  run.who = "break-glass: " + request.who;
  run.first_deployment = !plan->first_deployment_reason.empty() && plan->plan.stage == PlanStage::kAll;
  run.directory = migrations.known();
  const int code = apply_all(context, migrations, *plan, std::move(run));
  if (auto ended = migrations.target().break_glass_end(); !ended && code == kExitOk) {
    return fail(context, kExitIndeterminate, ended.error().message);
  }
  if (code == kExitOk) {
    context.reporter.say(fmt::format("{}{} (fencing token {}); the daemon records this run at the next join",
                                     count_text(plan->steps.size(), !s.revert_to.empty()), deferred_text(*plan),
                                     started.token.value));
    if (auto replayed = migrations.await_replicas(context); !replayed) {
      return fail(context, kExitDatabase, replayed.error().message);
    }
  }
  return code;
}

}  // namespace syzygy::cli
