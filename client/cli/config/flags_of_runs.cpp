// What runs migrations, or waits for them: migrate, exec, wait, vote, presence, sidecar.
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

void declare_migrate(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<MigrateArgs>("migrate");
  auto [sub, flags] =
      add_command(commands, app, "migrate", "Gather the clusters, apply what is pending once, release everybody");
  add_round(*flags, s);
  add_database(*flags, s);
  add_replicas(*flags, s);
  add_directory(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
  add_vote(*flags, s);
  add_deployment(*flags, s);
  add_stages(*flags, s);
  flags->yes("--plan", args.plan_only, "Show the plan (order, stage, hash) and change nothing");
  add_range(*flags, s);
  flags->duration("--lock-timeout", s.lock_timeout,
                  "How long a statement may wait for a lock before the transaction is retried [500ms]");
  flags->duration("--lock-patience", s.lock_patience,
                  "How long a step waits for its locks before it fails; also limits the wait for an earlier applier's "
                  "session or a lost database. 0: no limit [5m]");
  flags->duration("--yield-after", s.yield_after,
                  "Stop a statement behind which sessions wait for longer than this, and try again [never]");
  flags->duration("--apply-timeout", args.apply_timeout, "Stop an apply that runs longer [no limit]");
  flags
      ->one_of("--on-blocked", args.on_blocked, "When an old applier's session still runs: wait or terminate it",
               {"wait", "terminate"})
      ->capture_default_str();
  flags->yes("--break-glass", args.break_glass,
             "The daemon is down and this cannot wait: apply alone, behind the fence (needs --reason)");
  flags->yes("--attest-stopped", args.attest_stopped,
             "With --break-glass: I made sure that the unfenced run before has ended");
  flags->yes("--ignore-gate", args.ignore_gate, "With --break-glass: also apply post-deploy steps");
  add_actor(*flags, s);
}

void declare_exec(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<ExecArgs>("exec");
  auto [sub, flags] =
      add_command(commands, app, "exec", "Gather the clusters, run any command once, release everybody");
  add_round(*flags, s);
  add_vote(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  flags->text("--plan-hash", args.plan_hash,
              "What the command would apply: any text that changes when it does, e.g. a build's id");
  add_deployment(*flags, s, "This run belongs before the deployment", "This run belongs after the deployment");
  flags->yes("--again", args.again, "Run it although the same plan hash was the last that succeeded here");
  flags->yes("--checked", args.checked, "I know by myself that this is pending");
  flags
      ->one_of("--on-applier-lost", args.on_applier_lost,
               "When the process that runs it is lost: stop, or retry elsewhere. A retry can repeat non-transactional "
               "work that was already committed",
               {"stop", "retry"})
      ->capture_default_str();
  flags
      ->one_of("--mode", args.mode,
               "What tells the database of a stale run: settings (of the session, which nobody looks at), reject (the "
               "guard must be there: syzygy guard install), require (it must also refuse DDL without a token)",
               {"settings", "reject", "require"})
      ->capture_default_str();
  flags->duration("--apply-timeout", args.apply_timeout, "Stop a command that runs longer [no limit]");
  flags->duration_argument("--lock-timeout", args.lock_timeout,
                           "Set PostgreSQL's lock_timeout for the command through PGOPTIONS; a statement that waits "
                           "longer fails and is not retried. Not read from the environment or syzygy.toml [not set]");
  sub->add_option("command", args.child, "The command and its arguments, after --")->required();
  sub->positionals_at_end();
}

void declare_wait(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<WaitArgs>("wait");
  auto [sub, flags] =
      add_command(commands, app, "wait", "Wait until the migrations that this image needs stand; apply nothing");
  add_target(*flags, s);
  add_directory(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  add_deployment(*flags, s, "Only for what old code survives: all that a new image needs", "Only for what had to wait");
  add_stages(*flags, s);
  flags->text("--to", s.to, "Only up to and including this migration");
  add_dialect(*flags, s);
  flags->text("--plan-hash", args.plan_hash, "Instead of --dir: until syzygy exec has run this");
  flags->text("--steps-file", args.steps_file,
              "Instead of --dir: a file (-: standard input) with what manage.py migrate --plan, or showmigrations "
              "--plan, prints, or with one migration a line");
  flags->duration("--timeout", s.timeout, "How long to wait [30m]");
  flags
      ->one_of("--on-failure", args.on_failure, "When the migrations fail: wait for the next attempt, or fail",
               {"wait", "fail"})
      ->capture_default_str();
  sub->footer(R"(Examples:
  syzygy wait --target orders --dir /migrations --pre-deploy           # an init container: asks the daemon, needs no rights in the database
  syzygy wait ... --database postgresql://reader@db/orders             # ends at once where nothing is pending, also without a daemon
  python manage.py migrate --pre-deploy --plan | syzygy wait --target orders --steps-file -

Exit codes: 0 they stand; 69 no daemon answers; 80 they failed; 81 nobody applies them; 85 still being applied; 86 held by the release gate.)");
}

void declare_vote(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<VoteArgs>("vote");
  auto [sub, flags] =
      add_command(commands, app, "vote", "Vote for a plan that somebody has brought, as one who cannot apply it");
  add_target(*flags, s);
  flags->text("--party", s.party, "Whose vote it is, e.g. dba");
  flags->text("--plan-hash", args.plan_hash, "The plan, as syzygy status names it; its first 8 digits will do");
  flags->duration("--vote-for", s.vote_for, "How long the vote stands [7d]");
  flags->yes("--withdraw", args.withdraw, "Take back the vote of this party, whatever it was for");
  add_decision(*flags, s);
}

void declare_presence(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<PresenceArgs>("presence");
  auto [presence, flags] =
      add_command(commands, app, "presence", "Who runs which release; what the release gate is to make of it");
  add_target(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
  presence->require_subcommand(0, 1);
  const auto add = [&, parent = presence](const std::string& name, const std::string& help) {
    auto [sub, its] = add_command(commands, *parent, name, help);
    add_target(*its, s);
    add_decision(*its, s);
    return std::pair<CLI::App*, Flags*>(sub, its);
  };
  add("list", "Who runs which release (the same as syzygy presence)");
  CLI::App* gone = add("confirm-gone", "Confirm that instances which do not report have stopped").first;
  gone->add_option("who", args.who, "A silent instance, or a party for all of its silent instances");
  gone->add_flag("--unreported", args.unreported,
                 "Instead of a name: old code without a sidecar, for the rounds that are waiting now");
  add("forget", "A party's reports were a mistake: it counts as one that never reported")
      .first->add_option("who", args.who, "The party")
      ->required();
  auto [exempt, exempt_flags] = add("exempt", "A party need not report its instances for a time");
  exempt->add_option("who", args.who, "The party")->required();
  exempt_flags->duration("--for", args.exempt_for, "For how long, e.g. 24h");
  exempt_flags->yes("--end", args.end, "It has to report them again");
  Flags* gate_flags = add("gate", "Set the gate's mode, or let through what waits for it now").second;
  gate_flags->one_of("--mode", args.gate_mode,
                     "enforce: old code keeps post-deploy steps back; warn: it is only said; off: nobody looks",
                     {"enforce", "warn", "off"});
  gate_flags->yes("--open", args.open_gate, "Let the rounds that wait now pass, whatever runs");
}

void declare_sidecar(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SidecarArgs>("sidecar");
  auto [sub, flags] =
      add_command(commands, app, "sidecar",
                  "Run beside an instance of the application, and say which release it is, and that it has ended");
  add_target(*flags, s);
  add_party(*flags, s);
  flags->text("--release", s.release, "The release that runs here");
  flags->text("--instance-file", args.instance_file,
              "Keep the instance's id here, so that the next one in this place says which it replaces");
  flags->text("--probe-file", args.probe_file, "Make this file when the application may start");
  flags->number("--probe-port", args.probe_port, "Answer on this port (HTTP 200) when the application may start");
  flags->text("--process", args.process,
              "The application's process, by its name: its end is told when it is gone [when this process is stopped]");
  flags->text("--pid-file", args.pid_file, "The same, by the file that holds its pid");
  flags->duration("--start-within", args.start_within,
                  "Without a daemon the application may start after so long all the same [30s]");
  add_daemon(*flags, s);
  sub->footer(R"(Examples:
  syzygy sidecar --target orders --party eu-west --release v42 --probe-file /run/syzygy/may-start   # a native sidecar of a pod
  syzygy sidecar --target orders --party eu-west --release v42 --pid-file /run/orders.pid --instance-file /var/lib/orders/instance

A daemon that cannot be reached never stops the application. Exit codes: 0 it was stopped, and the end was told or will be by the next one; 2 usage.)");
}

}  // namespace

void declare_runs(CLI::App& app, Commands& commands, Settings& s) {
  declare_migrate(app, commands, s);
  declare_exec(app, commands, s);
  declare_wait(app, commands, s);
  declare_vote(app, commands, s);
  declare_presence(app, commands, s);
  declare_sidecar(app, commands, s);
}

}  // namespace syzygy::cli
