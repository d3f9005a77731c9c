#include "workflow/run/migrate.h"

#include <algorithm>

#include "base/escaping.h"
#include "workflow/daemon/calls.h"
#include "workflow/run/backfill_wait.h"
#include "workflow/run/driver.h"
#include "workflow/run/dropped_data.h"
#include "workflow/run/instance_relay.h"
#include "workflow/run/native_runner.h"
#include "workflow/run/region_vote.h"
#include "workflow/run/regional.h"
#include "workflow/run/rollback_advice.h"
#include "workflow/run/row_counts.h"
#include "workflow/run/tool_history.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// Empty unless the round of that step only waits for its hold.
std::string hold_text(const v1::Target& target, const std::string& step) {
  for (const v1::Round& round : target.rounds()) {
    const bool has_step = std::ranges::count(round.plan().steps(), step, &v1::Step::id) > 0;
    if (!has_step || !round.gate().on_hold()) continue;
    return "\nMigration " + escape_controls(step) + " is waiting for the hold of its release, which ends at " +
           time_text(round.gate().opens_at()) +
           ". After that time, rerun that release's migrate --post-deploy, and then this command.";
  }
  return "";
}

// A command that applies a deferred migration must match the round that is waiting for it, which only the daemon knows.
void suggest_waiting_round(const Context& context, Client& client, NativeRunner& runner, Ended& ended) {
  constexpr Duration kAdviceWithin{2'000};
  if (ended.outcome != Outcome::kPlanFailed || runner.needed_first().empty()) return;
  const auto seen = get_target(client, context.config.target, context.within(kAdviceWithin));
  if (!seen) return;
  const migration::CommandFlags flags =
      command_flags(config_to_apply(context.config, seen->target(), runner.needed_first()));
  if (flags.round != command_flags(context.config).round)
    ended.message = runner.refusal_with(flags).value_or(ended.message);
  ended.message += hold_text(seen->target(), runner.needed_first());
}

// One session, from the join to its end. `first` is what was pending at the last read.
Ended take_part(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner,
                const Result<Pending>& first, BootTime started) {
  const Config& config = context.config;
  SessionOptions options = session_options(config);
  if (first && first->plan) options.timeout -= std::min(options.timeout, BootClock::now() - started);
  // The first round that succeeds ends a first deployment, after which --pre-deploy no longer applies both stages.
  options.accepts_prefix = !runner.is_first_deployment();
  if (config.pre_deploy && runner.is_first_deployment()) {  // there is no earlier release to look for or return to
    options.hold = {};
    options.unattended = false;
  }
  options.pre_deploy = config.pre_deploy;
  options.deployed = config.vote && config.post_deploy && runner.args().deployed;
  options.read_pending = [&](ReadCause cause) -> Result<Pending> {
    if (cause == ReadCause::kFirst) return first;
    return runner.read_pending(cause);
  };
  options.look = [&](const v1::Plan& plan) { return runner.check_arrival(plan); };
  // If a signal interrupted the read, its error says more than that the session was stopped.
  Session session(client, std::move(options), first ? &context.stop : nullptr);
  runner.attach(session);
  Ended ended = drive(session, runner, context);
  suggest_waiting_round(context, *client, runner, ended);
  runner.explain(ended);
  return ended;
}

// Takes part until a session ends for another reason than --unused-for or a shorter first deployment.
Ended take_part_when_allowed(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner) {
  // Read ahead of the session, whose options depend on the plan.
  const BootTime started = BootClock::now();
  Result<Pending> first = runner.read_pending(ReadCause::kFirst);
  const auto reread = [&] { first = runner.read_pending(ReadCause::kRegular); };
  for (;;) {
    if (auto held = runner.veto().await(started + context.config.timeout, reread)) return std::move(*held);
    Ended ended = take_part(context, client, runner, first, started);
    if (ended.outcome != Outcome::kLeft) return ended;
    if (runner.take_shortened()) {
      first = runner.read_pending(ReadCause::kFirst);
    } else if (!runner.veto().withdrew()) {
      return ended;
    }
  }
}

Ended apply_plan(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner) {
  BackfillWait backfills(context, runner.migrations(), context.config.timeout);
  Ended ended;
  do {
    ended = take_part_when_allowed(context, client, runner);
  } while (backfills.runs_again(ended));
  update_tool_history(context, runner.migrations(), ended);
  runner.await_replicas(ended);
  return ended;
}

// Applies the migrations that are ready without this run's vote. nullopt if it has applied none, and has not failed.
std::optional<Ended> apply_ready(const Context& context, const MigrateOptions& args,
                                 const std::shared_ptr<Client>& client, const v1::Target& target, InstanceRelay& relay,
                                 Migrations& migrations) {
  const auto ready = ready_migrations(context.config, target, migrations.directory());
  if (!ready) return std::nullopt;
  std::optional<Ended> ended;
  if (const auto last = last_applicable(*ready, migrations)) {
    const Config config = config_without_vote(context.config, target, *ready, *last);
    const Context unvoted = context.with(config);
    migrations.stop_after(*last);
    NativeRunner runner(unvoted, args, relay, std::move(migrations));
    runner.rely_on(*ready->region);
    ended = apply_plan(unvoted, client, runner);
    migrations = std::move(runner.migrations());
  }
  migrations.stop_after(StepId{context.config.to});
  const bool failed = ended && ended->exit_code != kExitOk && ended->reason != kVoteChanged;
  return failed || (ended && ended->steps_done > 0) ? ended : std::nullopt;
}

// A plan that needs a pending pre-deploy migration is refused, but the migrations before that one may be ready.
void apply_before_refusal(const Context& context, const MigrateOptions& args, const std::shared_ptr<Client>& client,
                          NativeRunner& runner, Ended& refusal) {
  if (!context.config.post_deploy || refusal.outcome != Outcome::kPlanFailed || runner.needed_first().empty()) return;
  const auto target = read_target(context, *client);
  const auto applied =
      target ? apply_ready(context, args, client, *target, runner.relay(), runner.migrations()) : std::nullopt;
  if (applied) refusal = applied->exit_code == kExitOk ? after_applying(*applied, refusal) : *applied;
}

Ended coordinate(const Context& context, const MigrateOptions& args, const std::shared_ptr<Client>& client,
                 InstanceRelay& relay, Migrations& migrations) {
  NativeRunner runner(context, args, relay, std::move(migrations));
  Ended ended = apply_plan(context, client, runner);
  apply_before_refusal(context, args, client, runner, ended);
  end_vote_after_refusal(context, *client, runner.migrations(), ended);
  check_deployable(context, args, *client, runner, ended);
  record_pipeline(context, *client, ended);
  migrations = std::move(runner.migrations());
  return ended;
}

// Votes only if the region runs this release, or has deployed it.
Ended coordinate_rollout(const Context& context, const MigrateOptions& args, const std::shared_ptr<Client>& client,
                         InstanceRelay& relay, Migrations& migrations) {
  // Scheduled runs with nothing to do must not pile up while the store is down.
  const auto is_worth_waiting = [&] {
    const auto current = migrations.read_plan();
    return current && !current->plan.steps.empty();
  };
  const auto target = read_target(context, *client, is_worth_waiting);
  if (!target) return target.error();
  std::expected<Rollout, Ended> rollout = rollout_of(context.config, args.deployed, *target);
  if (!rollout->obstacle.empty()) {
    if (auto failed = args.deployed ? end_vote_for_others(context, *client, *target, migrations) : std::nullopt) {
      return std::move(*failed);
    }
    std::optional<Ended> applied;
    bool has_failed = false;
    const auto apply = [&](const v1::Target& current) -> std::expected<bool, Ended> {
      auto ended = apply_ready(context, args, client, current, relay, migrations);
      if (!ended) return false;
      has_failed = ended->exit_code != kExitOk;
      if (has_failed) return std::unexpected(std::move(*ended));
      if (applied) ended->steps_done += applied->steps_done;
      applied = std::move(ended);
      return true;
    };
    rollout = await_rollout(context, args, *client, migrations, apply);
    if (!rollout) return applied && !has_failed ? after_applying(*applied, rollout.error()) : rollout.error();
  }
  Config config = context.config;
  if (!args.unattended_given) config.unattended = rollout->has_reports;
  return coordinate(context.with(config), args, client, relay, migrations);
}

}  // namespace

Ended run_coordinated(const Context& context, const MigrateOptions& args, const std::shared_ptr<Client>& client,
                      Migrations& migrations) {
  const bool reverts_post_deploy = advise_before_revert(context, migrations);
  InstanceRelay relay(context, *client, &migrations.target());
  relay.begin();
  Ended ended = args.checks_rollout ? coordinate_rollout(context, args, client, relay, migrations)
                                    : coordinate(context, args, client, relay, migrations);
  ended.steps = step_reports(migrations.target());
  attend_to_copies(context, migrations, ended, client.get());
  warn_of_hidden_columns(context, migrations, ended);
  if (!context.config.revert_to.empty() && ended.steps_done > 0)
    advise_after_revert(context, *client, reverts_post_deploy);
  return ended;
}

}  // namespace syzygy::workflow
