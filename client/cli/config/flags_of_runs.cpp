// Commands that run migrations or wait for them: migrate, exec, wait, can-deploy, vote, presence, run, sidecar.
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

void declare_migrate(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<MigrateArgs>("migrate");
  auto [sub, flags] =
      add_command(commands, app, "migrate", "Apply pending migrations once, in coordination with the other regions");
  flags->yes("--local", s.local,
             "Migrate a development database without a daemon or release gate; --database defaults to DATABASE_URL. "
             "Refused if a daemon coordinates the database");
  sub->add_flag("--rehearse", s.rehearse,
                "Apply both stages to a copy of the database, without a daemon, and report each step's time, locks and "
                "rows. The copy must have the schema syzygy_rehearsal. Only on the command line");
  add_round(*flags, s);
  add_database(*flags, s);
  add_replicas(*flags, s);
  add_directory(*flags, s);
  add_daemon(*flags, s);
  flags
      ->one_of("--output", s.output, "Output format: text, json or, with --rehearse, markdown",
               {"text", "json", "markdown"})
      ->capture_default_str();
  add_vote(*flags, s);
  {
    const Flags::Group gate(*flags, "Release gate");
    flags->yes("--deployed", args.deployed,
               "With --post-deploy: this pipeline has deployed the release, so vote even if no instance is running. "
               "From then on, only such a run votes in this region. Never pass it to a scheduled run. Not allowed in "
               "syzygy.toml");
    flags->yes("--allow-incompatible", args.allow_incompatible,
               "With --pre-deploy: only warn if the release is incompatible with the schema, as after a drop");
    flags->duration("--unused-for", args.unused_for,
                    "Hold a drop or rename until pg_stat_statements has shown no use of the object for this long, on "
                    "the primary and every --replica. The wait counts towards --timeout [0: no check]");
  }
  add_deployment(*flags, s);
  add_stages(*flags, s);
  flags->configure_alias(
      flags->yes("--plan,--dry-run", args.plan_only, "Print the plan (order, stages, hash) without applying it"));
  add_range(*flags, s);
  add_filtered_rows(*flags, s);
  add_keep_dropped(*flags, s);
  flags
      ->list("--repeatable", s.repeatable,
             "With --pre-deploy or --post-deploy: whether this release's text of a Flyway R__ file replaces the "
             "applied text: FILE=run or FILE=skip. Without FILE=, the answer covers every file that migrate asks "
             "about. Not allowed in syzygy.toml")
      ->type_name("ANSWER")
      ->group("Migrations");
  flags
      ->list("--accept-data-loss", s.accept_data_loss,
             "Migrations that --pre-deploy may begin although they would lose data in this database")
      ->group("Dropped data");
  add_schema_file(*flags, s);
  const Flags::Group locks(*flags, "Locks and timeouts");
  flags->duration("--lock-timeout", s.lock_timeout,
                  "How long a statement may wait for a lock before the transaction is retried [500ms]");
  flags->duration("--lock-patience", s.lock_patience,
                  "How long a step waits for its locks before it fails; also limits the wait for an earlier applier's "
                  "session or a lost database. 0: no limit [5m]");
  flags->duration("--yield-after", s.yield_after,
                  "Cancel and retry a statement that blocks other sessions for longer than this [never]");
  flags->duration("--apply-timeout", args.apply_timeout,
                  "Cancel the migrations if they run for longer than this [no limit]");
  flags
      ->choice("--on-blocked", args.terminates_blocker,
               "What to do if an earlier applier's session is still running: wait or terminate",
               {{"wait", false}, {"terminate", true}})
      ->default_str("wait");
  add_backfill_limits(*flags, s);
  const Flags::Group emergency(*flags, "Emergency");
  flags->yes("--break-glass", args.break_glass,
             "In an emergency, apply without the daemon or a quorum; the fence still applies (needs --reason)");
  flags->yes("--attest-stopped", args.attest_stopped,
             "With --break-glass: confirm that the previous unfenced run has stopped");
  flags->yes("--ignore-gate", args.ignore_gate, "With --break-glass: also apply post-deploy migrations");
  add_actor(*flags, s);
  // Runs before unset flags are filled from the environment and syzygy.toml.
  sub->callback([&args, &s] {
    args.local_given = s.local;
    args.coordination_given =
        !s.target.empty() || !s.party.empty() || s.quorum || !s.expect.empty() || s.vote || args.unused_for.count() > 0;
  });
  sub->footer(std::string(R"(Examples:
  syzygy migrate --local                                                # a development database, from DATABASE_URL
  syzygy migrate --pre-deploy                                           # with regions in syzygy.toml: before a region deploys
  syzygy migrate --post-deploy --deployed                               # after it has deployed
  syzygy migrate --post-deploy                                          # on a schedule, from any later commit
  syzygy migrate --target orders --region eu-west --quorum 1 --database postgresql://orders@db/orders --dir migrations --pre-deploy
  syzygy migrate ... --quorum 3 --post-deploy --vote --release v42      # after this region's rollout

With --quorum, --expect or --regions, --database defaults to DATABASE_URL.
With --regions, --pre-deploy applies at once, and fails if can-deploy would. --post-deploy votes,
and exits 0 while its migrations are pending unless --timeout is set. Once instances report, it implies --unattended, and votes only
with --deployed or, until the region first passes that flag, for a release that it is running. Without a vote, it still applies the
migrations that are ready.

)") + kExitCodesHelp);
}

void declare_exec(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<ExecArgs>("exec");
  auto [sub, flags] =
      add_command(commands, app, "exec", "Wait for the other regions, then run another migration tool once");
  add_round(*flags, s);
  add_vote(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  flags->text("--plan-hash", args.plan_hash,
              "Identifies the migrations that the command applies: any text that changes with them, e.g. a build ID");
  add_deployment(*flags, s, "The command is safe while the old release runs",
                 "The command needs the old release to have stopped");
  flags->yes("--again", args.again, "Run even if the last successful run had the same plan hash");
  flags->yes("--checked", args.checked, "Assert that the migrations are pending, whatever the daemon has recorded");
  flags
      ->choice(
          "--on-applier-lost", args.on_applier_lost,
          "What to do if the applier is lost: stop, or retry in another region. A retry can repeat non-transactional "
          "work that was already committed",
          {{"stop", OnApplierLost::kStop}, {"retry", OnApplierLost::kRetry}})
      ->default_str("stop");
  flags
      ->one_of(
          "--mode", args.mode,
          "Protection against a stale run. settings: only pass the token in session settings; reject: fail unless the "
          "guard is installed (syzygy guard install); require: fail unless the guard also refuses DDL without a token",
          {"settings", "reject", "require"})
      ->capture_default_str();
  flags->duration("--apply-timeout", args.apply_timeout, "Stop the command if it runs for longer than this [no limit]");
  flags->duration_argument("--lock-timeout", args.lock_timeout,
                           "Set PostgreSQL's lock_timeout for the command through PGOPTIONS; a statement that waits "
                           "longer fails and is not retried. Not read from the environment or syzygy.toml [not set]");
  sub->add_option("command", args.child, "The command and its arguments, after --")->required();
  sub->positionals_at_end();
  sub->footer(std::string(R"(Example:
  syzygy exec --target orders --region eu-west --quorum 3 --plan-hash "$BUILD_ID" -- bin/rails db:migrate

)") + kExitCodesHelp);
}

void declare_wait(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<WaitArgs>("wait");
  auto [sub, flags] = add_command(commands, app, "wait", "Wait until this image's migrations have been applied");
  add_target(*flags, s);
  add_directory(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  add_deployment(*flags, s, "Wait only for pre-deploy migrations, which is all that a new image needs",
                 "Wait only for post-deploy migrations");
  add_stages(*flags, s);
  flags->text("--to", s.to, "Wait only for migrations up to and including this one");
  add_dialect(*flags, s);
  flags->text("--plan-hash", args.plan_hash, "Instead of --dir: wait until syzygy exec has run this plan hash");
  flags->text("--steps-file", args.steps_file,
              "Instead of --dir: a file (- for standard input) with one migration per line, or with the output of "
              "manage.py migrate --plan or showmigrations --plan");
  flags->duration("--timeout", s.timeout, "How long to wait [30m]");
  flags->text("--party,--region", s.party, "")->group("");  // unused, but the other commands of a pod take it
  flags
      ->one_of("--on-failure", args.on_failure, "What to do if the migrations fail: wait for the next attempt, or fail",
               {"wait", "fail"})
      ->capture_default_str();
  const Flags::Group compatibility(*flags, "Compatibility");
  flags->text("--release", s.release, "The image's release; the daemon records the migrations in --dir as its set");
  flags->yes("--fail-on-incompatible", args.fail_on_incompatible,
             "Also fail if the image cannot be checked against the schema");
  flags->yes("--allow-incompatible", args.allow_incompatible,
             "Warn instead of exiting 65 if --dir lacks a post-deploy migration that is applied");
  sub->footer(R"(Examples:
  syzygy wait --target orders --dir /migrations --pre-deploy           # in an init container; needs no database privileges
  syzygy wait ... --database postgresql://reader@db/orders             # also works while the daemon is down
  python manage.py migrate --pre-deploy --plan | syzygy wait --target orders --steps-file -

Exit codes: 0 applied; 65 a different migration was applied under one of the image's IDs, or the image is incompatible;
69 daemon unreachable; 80 a migration failed; 81 no run started in time; 85 still being applied; 86 held by the release gate.)");
}

void declare_can_deploy(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<CanDeployArgs>("can-deploy");
  auto [sub, flags] = add_command(commands, app, "can-deploy", "Check whether a release can run on the current schema");
  add_target(*flags, s);
  flags->text("--release", s.release,
              "A release that the daemon knows. Takes precedence over SYZYGY_DIR and dir in syzygy.toml");
  add_output(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  add_stages(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  // Runs before unset flags are filled from the environment and syzygy.toml.
  sub->callback([&args, &s] {
    args.release_given = !s.release.empty();
    args.directory_given = !s.dir.empty() || !s.database.empty();
  });
  sub->footer(R"(Examples:
  syzygy can-deploy --target orders --release v41                               # before a rollback
  syzygy can-deploy --target orders --dir migrations                            # a release that the daemon has not seen
  syzygy can-deploy --dir migrations --database postgresql://reader@db/orders   # without the daemon

Exit codes: 0 safe; 65 not safe; 66 database unreachable; 69 daemon unreachable; 86 the daemon does not know the release or the history.)");
}

void declare_vote(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<VoteArgs>("vote");
  auto [sub, flags] =
      add_command(commands, app, "vote", "Approve a pending plan without applying it, or withdraw a vote");
  add_target(*flags, s);
  flags->configure_older_name(flags->text("--region,--party", s.party, "The region or approver that votes, e.g. dba"));
  flags->text("--plan-hash", args.plan_hash, "The plan hash from syzygy status; its first 8 digits are enough");
  flags->duration("--vote-for", s.vote_for, "How long the vote remains valid [7d]");
  flags->yes("--withdraw", args.withdraw, "Withdraw this region's vote");
  add_decision(*flags, s);
}

void declare_presence(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<PresenceArgs>("presence");
  auto [presence, flags] =
      add_command(commands, app, "presence", "List running releases, and control the release gate");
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
  add("list", "List each region's release, vote and instances (the default)");
  CLI::App* gone = add("confirm-gone", "Confirm that instances which do not report have stopped").first;
  gone->add_option("who", args.who, "A silent instance, or a region for all of its silent instances");
  gone->add_flag("--unreported", args.unreported,
                 "Instead of a name: old code without a sidecar, for the rounds that are waiting now");
  add("forget", "Delete a region's instance reports, if they were sent by mistake")
      .first->add_option("who", args.who, "The region")
      ->required();
  auto [exempt, exempt_flags] = add("exempt", "Temporarily allow a region to have no reporting instances");
  exempt->add_option("who", args.who, "The region")->required();
  exempt_flags->duration("--for", args.exempt_for,
                         "Duration of the exemption, e.g. 24h; up to 366d for a standby region",
                         std::chrono::days{366});
  exempt_flags->yes("--end", args.end, "End the exemption now");
  exempt_flags->yes("--new-name", args.new_name, "Accept a region name that this target does not know yet");
  auto [compatible, compatible_flags] =
      add("compatible", "Declare that a release, such as another service's, does not use what the migrations remove");
  compatible->add_option("who", args.who, "The release, or a prefix of release names followed by *")->required();
  compatible_flags->yes("--always", args.always, "Also for future migrations [only those that are known now]");
  compatible_flags->yes("--applied", args.applied,
                        "Only for the migrations that are already applied, as for a rollback");
  compatible_flags->yes("--end", args.end, "Remove the declaration");
  auto [gate, gate_flags] = add("gate", "Override, pause or configure the release gate");
  const Flags::Group actions(*gate_flags, "Action (exactly one)");
  gate_flags->yes("--open", args.open_gate,
                  "Let the waiting migrations run despite the instances that are running now, for at most 24 hours");
  gate_flags->yes("--close", args.close_gate, "End the override that --open made");
  gate_flags->yes("--pause", args.pause, "Hold all post-deploy migrations, for example during an incident");
  gate_flags->yes("--resume", args.resume, "End the pause");
  gate_flags
      ->duration("--expire-after", args.expire_after,
                 "Count a silent instance as stopped after this long, for example on spot nodes. 0: never")
      ->each([&args](const std::string&) { args.sets_expiry = true; });
  gate_flags
      ->text("--confirm-backfill", args.confirm_backfill,
             "Confirm that this backfill's rows are correct, although an older release has run since it began")
      ->type_name("ID");
  gate_flags->one_of(
      "--mode", args.gate_mode,
      "enforce: hold post-deploy migrations while old code runs; warn: only report it; off: do not check",
      {"enforce", "warn", "off"});
  gate->add_flag(
          "--store-lost", args.store_lost,
          "With --resume, instead of --target: every target that the daemon has paused because its store was lost")
      ->group("Several targets");
  gate->footer(R"(Examples:
  syzygy presence gate --pause --target orders --reason "incident 4711"
  syzygy presence gate --resume --store-lost --reason "nothing was paused before the loss"
  syzygy presence gate --expire-after 15m --target orders --reason "spot nodes"
  syzygy presence gate --mode warn --target orders --reason "adding sidecars"

--open can drop a column that running code still uses. Check the instances first with syzygy presence.)");
}

// The flags of the commands that report an instance.
template <class Args>
void add_instance(Flags& flags, Settings& s, Args& args) {
  add_target(flags, s);
  add_party(flags, s);
  add_regions(flags, s);
  flags.text("--release", s.release, "The release that this instance runs");
  flags.text("--instance-file", args.instance_file,
             "Store the instance ID in this file, so that a restarted process can report that its predecessor stopped");
  flags.duration("--start-within", args.start_within,
                 "Let the application start after this long if the daemon is unreachable [30s; for run, 1s if the "
                 "database confirms the schema]");
}

void declare_run(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<RunArgs>("run");
  auto [sub, flags] = add_command(commands, app, "run", "Run an instance of the application, and report its release");
  add_instance(*flags, s, args);
  flags->duration("--timeout", s.timeout, "How long to wait for the release's pre-deploy migrations [30m]");
  flags->yes("--allow-incompatible", args.allow_incompatible,
             "Start the command even if the release is incompatible with the schema");
  add_directory(*flags, s);
  add_dialect(*flags, s);
  add_stages(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  sub->add_option("command", args.command, "The command and its arguments, after --")->required();
  sub->positionals_at_end();
  sub->footer(R"(Examples:
  syzygy run -- ./server --port 8080                # with syzygy.toml, SYZYGY_REGION and SYZYGY_RELEASE
  syzygy run --target orders --region eu-west --release v42 --dir migrations -- ./server

It waits for the release's pre-deploy migrations, starts the command, forwards signals to it, and reports the end when the command
and all its descendants have exited. Without --dir, the daemon's record of the release is used. The database is optional, and is only read.
Until the instance is reported, it shows its release there with an advisory lock.

Exit codes: 0 or any other code of the command; 2 usage; 65 the release is incompatible with the schema; 81 its migrations were not applied in time;
126 the command cannot be executed; 127 the command was not found; 128+n interrupted by signal n.)");
}

void declare_sidecar(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SidecarArgs>("sidecar");
  auto [sub, flags] =
      add_command(commands, app, "sidecar", "Report an application instance's release until the instance stops");
  add_instance(*flags, s, args);
  flags->text("--probe-file", args.probe_file, "Create this file when the application may start");
  flags->number("--probe-port", args.probe_port, "Answer on this port (HTTP 200) when the application may start");
  flags->text("--process", args.process,
              "Name of the application's process, whose exit is reported [report when the sidecar is stopped]");
  flags->text("--pid-file", args.pid_file,
              "File with the ID of the application's process; the sidecar ends with that process");
  add_database(*flags, s);
  add_daemon(*flags, s);
  sub->footer(R"(Examples:
  syzygy sidecar --target orders --region eu-west --release v42 --probe-file /run/syzygy/may-start   # in a Kubernetes pod
  syzygy sidecar --target orders --region eu-west --release v42 --pid-file /run/orders.pid --instance-file /var/lib/orders/instance

An unreachable daemon never stops the application. Until the instance is reported, it shows its release in --database, if that is set.

Exit codes: 0 stopped; 2 usage.)");
}

}  // namespace

void declare_runs(CLI::App& app, Commands& commands, Settings& s) {
  declare_migrate(app, commands, s);
  declare_run(app, commands, s);
  declare_exec(app, commands, s);
  declare_wait(app, commands, s);
  declare_can_deploy(app, commands, s);
  declare_vote(app, commands, s);
  declare_presence(app, commands, s);
  declare_sidecar(app, commands, s);
}

}  // namespace syzygy::cli
