// The command `backfill`, and the limits that it shares with `migrate`.
#include "client/cli/config/flags.h"

namespace syzygy::cli {

void add_backfill_limits(Flags& flags, Settings& s) {
  constexpr std::uint32_t kBatchRowsMax = 10'000'000;
  const Flags::Group group(flags, "Backfills");
  flags.duration("--batch-time", s.batch_time, "How long a batch should keep its rows locked; its size adapts [8ms]");
  flags.number("--batch-rows", s.batch_rows, "Maximum number of rows in a batch of -- syzygy:backfill [5000]")
      ->check(CLI::Range(std::uint32_t{1}, kBatchRowsMax).description(""));
  flags.duration("--max-lag", s.max_lag, "Pause while a standby's replay lag is above this [no limit]");
  flags.size("--max-wal-rate", s.max_wal_rate,
             "Pause while the server writes more WAL per second than this, e.g. 20MB [no limit]");
  flags.text("--pause-when", s.pause_when, "Pause while this SELECT returns true, or fails")->type_name("SQL");
}

void declare_backfill(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<BackfillArgs>("backfill");
  CLI::App* backfill = app.add_subcommand("backfill", "Run, watch, pause or cancel backfills");
  backfill->require_subcommand(1);
  backfill->footer("Example:\n  syzygy backfill status --database postgresql://orders@db/orders");
  const auto add = [&](const std::string& name, const std::string& help, const std::string& example) {
    const auto added = add_command(commands, *backfill, name, help);
    const bool for_all = name == "run" || name == "status";
    added.first->add_option("migration", args.step, for_all ? "Only this migration [all]" : "The migration, e.g. 0042")
        ->required(!for_all);
    added.first->footer("Example:\n  syzygy backfill " + name + " " + example +
                        " --database postgresql://orders@db/orders");
    Flags& flags = *added.second;
    add_database(flags, s);
    flags.text("--target", s.target, "Also report to the daemon, for its status, dashboard and metrics");
    add_party(flags, s);
    add_daemon(flags, s);
    add_output(flags, s);
    return added;
  };

  auto [run, run_flags] = add("run", "Work on the queued background backfills until they are complete", "--for 50m");
  run_flags->duration_argument("--for", args.time_max, "Stop after this long; the next run continues [no limit]");
  run_flags->duration("--lease", s.lease, "How long this worker may be silent before another takes over [15s]");
  run_flags->duration("--lock-timeout", s.lock_timeout, "How long a batch of one row may wait for its lock [500ms]");
  run_flags->duration("--lock-patience", s.lock_patience,
                      "How long to keep trying a locked row or a lost database. 0: no limit [5m]");
  run_flags->text("--actor", s.actor, "Name to record for this worker [the current user]");
  run_flags->list("--discard-dropped", s.discard_dropped, "Tables whose changed rows are not to be kept");
  add_backfill_limits(*run_flags, s);
  add_directory(*run_flags, s);
  run->footer(run->get_footer() + R"(

With --dir, a backfill whose file was removed or edited runs only if it is named. --dir is required if Syzygy keeps another
tool's history table up to date.
Exit codes: 0 complete, nothing queued, or --for has passed; 65 unknown migration, a backfill was skipped, or --dir is needed;
66 database unreachable; 80 a batch failed; 83 cancelled by an operator; 128+n interrupted by signal n.)");

  add("status", "Show the progress of each backfill", "--watch")
      .second->yes("--watch", args.watch, "Keep showing it until no backfill is left to do");
  add_actor(*add("pause", "Stop a backfill's batches until it is resumed", R"(0042 --reason "peak hours")").second, s);
  auto [resume, resume_flags] = add("resume", "Continue a paused or cancelled backfill at its cursor", "0042");
  resume->add_flag("--edited", args.edited,
                   "Continue only when the next syzygy migrate brings the file's edited statement");
  add_actor(*resume_flags, s);
  add_actor(
      *add("cancel", "Give up a backfill; the rows that it changed stay changed", R"(0042 --reason "wrong formula")")
           .second,
      s);
}

}  // namespace syzygy::cli
