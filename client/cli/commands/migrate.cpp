// syzygy migrate: checks the flags, chooses the kind of run, and takes part in rounds until the plan is applied.
#include <algorithm>

#include "client/cli/commands/commands.h"
#include "client/cli/commands/native_runner.h"
#include "client/cli/commands/plan.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/messages.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/backfill_wait.h"
#include "client/cli/run/direct.h"
#include "client/cli/run/driver.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/process_exit.h"
#include "client/cli/run/region_vote.h"
#include "client/cli/run/regional.h"
#include "client/cli/run/release_verdict.h"
#include "client/cli/run/tool_history.h"
#include "client/cli/run/usage_veto.h"

namespace syzygy::cli {
namespace {

// A command that applies a deferred migration must match the round that is waiting for it, which only the daemon knows.
void suggest_waiting_round(const Context& context, Client& client, NativeRunner& runner, Ended& ended) {
  constexpr Duration kAdviceWithin{2'000};
  if (ended.outcome != "plan_failed" || runner.needed_first().empty()) return;
  v1::GetTargetRequest request;
  request.set_target(context.settings.target);
  const auto seen = client.get_target(request, Bound{BootClock::now() + kAdviceWithin, &context.stop});
  if (!seen) return;
  const migration::CommandFlags flags =
      command_flags(settings_to_apply(context.settings, seen->target(), runner.needed_first()));
  if (flags.round == command_flags(context.settings).round) return;
  if (auto message = runner.refusal_with(flags)) ended.message = std::move(*message);
}

// One session, from the join to its end. `first` is what was pending at the last read.
Ended take_part(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner,
                const Result<Pending>& first, BootTime started) {
  const Settings& s = context.settings;
  SessionOptions options = session_options(s);
  if (first && first->plan) options.timeout -= std::min(options.timeout, BootClock::now() - started);
  // The first round that succeeds ends a first deployment, after which --pre-deploy no longer applies both stages.
  options.accepts_prefix = !runner.is_first_deployment();
  if (s.pre_deploy && runner.is_first_deployment()) {  // there is no earlier release to look for or return to
    options.hold = {};
    options.unattended = false;
  }
  options.pre_deploy = s.pre_deploy;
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
    if (auto held = runner.veto().await(started + context.settings.timeout, reread)) return std::move(*held);
    Ended ended = take_part(context, client, runner, first, started);
    if (ended.outcome != "left") return ended;
    if (runner.take_shortened()) {
      first = runner.read_pending(ReadCause::kFirst);
    } else if (!runner.veto().withdrew()) {
      return ended;
    }
  }
}

int require_settings(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.local) return require_project(context);
  if (s.target.empty() && s.party.empty() && !args.plan_only && !args.break_glass) {
    return fail(context, kExitUsage,
                "--target is required: pass --target orders-prod, set SYZYGY_TARGET, or write target = \"orders-prod\" "
                "in syzygy.toml. For a development database, pass --local instead");
  }
  if (const int code = s.regions.empty() ? 0 : require_project(context)) return code;
  for (const auto& [value, flag, example] : {std::tuple(s.target, "--target", "orders-prod"),
                                             std::tuple(s.database, "--database", "postgresql://orders@db/orders"),
                                             std::tuple(s.dir, "--dir", "migrations")}) {
    if (const int code = require(context, value, flag, example)) return code;
  }
  if (args.break_glass) return require(context, s.reason, "--reason", "the daemon's host is down, INC-1234");
  return args.plan_only ? 0 : require_party(context);
}

Ended apply_plan(const Context& context, const std::shared_ptr<Client>& client, NativeRunner& runner) {
  BackfillWait backfills(context, runner.migrations(), context.settings.timeout);
  Ended ended;
  do {
    ended = take_part_when_allowed(context, client, runner);
  } while (backfills.runs_again(ended));
  update_tool_history(context, runner.migrations(), ended);
  runner.await_replicas(ended);
  return ended;
}

// Applies the migrations that are ready without this run's vote. nullopt if it has applied none, and has not failed.
std::optional<Ended> apply_ready(const Context& context, const MigrateArgs& args, const std::shared_ptr<Client>& client,
                                 const v1::Target& target, Migrations& migrations) {
  const auto ready = ready_migrations(context.settings, target, migrations.directory());
  if (!ready) return std::nullopt;
  std::optional<Ended> ended;
  if (const auto last = last_applicable(*ready, migrations)) {
    const Settings settings = settings_without_vote(context.settings, target, *ready, *last);
    const Context unvoted{settings, context.reporter, context.stop, context.quit};
    migrations.stop_after(*last);
    NativeRunner runner(unvoted, args, std::move(migrations));
    runner.rely_on(*ready->region);
    ended = apply_plan(unvoted, client, runner);
    migrations = std::move(runner.migrations());
  }
  migrations.stop_after(StepId{context.settings.to});
  const bool failed = ended && ended->exit_code != kExitOk && ended->reason != kVoteChanged;
  return failed || (ended && ended->steps_done > 0) ? ended : std::nullopt;
}

// A plan that needs a pending pre-deploy migration is refused, but the migrations before that one may be ready.
void apply_before_refusal(const Context& context, const MigrateArgs& args, const std::shared_ptr<Client>& client,
                          NativeRunner& runner, Ended& refusal) {
  if (!context.settings.post_deploy || refusal.outcome != "plan_failed" || runner.needed_first().empty()) return;
  const auto target = read_target(context, *client);
  const auto applied = target ? apply_ready(context, args, client, *target, runner.migrations()) : std::nullopt;
  if (applied) refusal = applied->exit_code == kExitOk ? after_applying(*applied, refusal) : *applied;
}

Ended coordinate(const Context& context, const MigrateArgs& args, const std::shared_ptr<Client>& client,
                 Migrations migrations) {
  NativeRunner runner(context, args, std::move(migrations));
  Ended ended = apply_plan(context, client, runner);
  apply_before_refusal(context, args, client, runner, ended);
  check_deployable(context, args, *client, runner.migrations().directory(), ended);
  record_pipeline(context, *client, ended);
  return ended;
}

// Votes only if the region runs this release, or has deployed it.
Ended coordinate_after_rollout(const Context& context, const MigrateArgs& args, const std::shared_ptr<Client>& client,
                               Migrations migrations) {
  const auto target = read_target(context, *client);
  if (!target) return target.error();
  std::expected<Rollout, Ended> rollout = rollout_of(context.settings, args.deployed, *target);
  if (!rollout->obstacle.empty()) {
    if (auto failed = args.deployed ? end_vote_for_others(context, *client, *target, migrations) : std::nullopt) {
      return std::move(*failed);
    }
    const auto applied = apply_ready(context, args, client, *target, migrations);
    if (applied && applied->exit_code != kExitOk) return *applied;
    rollout = await_rollout(context, args, *client, migrations);
    if (!rollout) return applied ? after_applying(*applied, rollout.error()) : rollout.error();
  }
  Settings settings = context.settings;
  if (!args.unattended_given) settings.unattended = rollout->has_reports;
  return coordinate({settings, context.reporter, context.stop, context.quit}, args, client, std::move(migrations));
}

}  // namespace

int run_command(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.pre_deploy && s.post_deploy) {
    return fail(context, kExitUsage,
                "--pre-deploy and --post-deploy are mutually exclusive; omit both to apply all pending migrations");
  }
  if (const int code = require_settings(context, args)) return code;
  if (const std::string why = unused_for_refusal(s, args); !why.empty()) return fail(context, kExitUsage, why);
  auto opened = Migrations::open(context, args.plan_only ? Reach::kOnce : Reach::kWithRetries);
  if (!opened) return fail(context, plan_exit_code(opened.error()), opened.error());
  if (!args.plan_only) end_on_signal(false);
  if (args.plan_only) {
    auto current = opened->read_plan();
    if (!current) return fail(context, plan_exit_code(current.error()), current.error());
    preview_release(context, opened->directory(), current->plan);
    return show_plan(context, opened->describe(), current->plan);
  }
  if (args.break_glass || s.local) return run_direct(context, *opened, args);
  // The client connects in the background while the database is read.
  int code = 0;
  const auto client = open_client(context, code);
  if (client == nullptr) return code;
  const auto run = args.checks_rollout ? coordinate_after_rollout : coordinate;
  return finish(run(context, args, client, std::move(*opened)), context.reporter, s);
}

}  // namespace syzygy::cli
