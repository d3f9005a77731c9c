// Commands for operators: status, target, history, guard, sever, leave, resolve, doctor, audit.
#include <ctime>

#include "base/name.h"
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

// Parses --since, an age or a date, into seconds since 1970.
std::optional<std::int64_t> read_since(const std::string& text, std::int64_t now) {
  std::tm day{};
  const char* end = ::strptime(text.c_str(), "%Y-%m-%d", &day);
  if (end != nullptr && *end == '\0') return ::timegm(&day);
  const auto ago = parse_duration(text);
  return ago ? std::optional(now - ago->count() / 1'000) : std::nullopt;
}

void declare_status(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<StatusArgs>("status");
  auto [sub, flags] =
      add_command(commands, app, "status", "Show what each region runs, what is pending, and what it waits for");
  add_target(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
  flags->yes("--watch", args.watch, "Keep running, and print each change");
  flags->yes("--verbose", args.verbose, "Also show recent rounds, their processes, and completed backfills");
  add_directory(*flags, s);  // to tell the project's migration tool
}

void declare_target(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<TargetArgs>("target");
  CLI::App* target = app.add_subcommand("target", "List, configure, rebind or archive targets");
  target->require_subcommand(1);
  Flags* list_flags = add_command(commands, *target, "list", "List the daemon's targets").second;
  list_flags->yes("--all", args.list_all, "Include archived targets");
  add_daemon(*list_flags, s);
  add_output(*list_flags, s);
  auto [set, set_flags] =
      add_command(commands, *target, "set", "Pin a target's quorum or list of regions in the daemon");
  set->add_option("target", s.target, "The target")->required();
  set_flags->number("--quorum", s.quorum, "Number of regions that must join");
  set_flags->list("--expect", s.expect, "Names of the regions that must join");
  set_flags->yes("--clear", args.clear_pin, "Remove the pin");
  add_decision(*set_flags, s);
  auto [excuse, excuse_flags] = add_command(commands, *target, "excuse", "Temporarily stop waiting for a region");
  excuse->add_option("names", args.excuse_names, "The target and the region to excuse; with --target, only the region")
      ->required();
  // Not read from the environment, which must not replace a target that is given by position.
  excuse->add_option("--target", s.target, "The target")->type_name("TEXT");
  excuse->callback([&args, &s] {
    if (args.excuse_names.size() != (s.target.empty() ? 2U : 1U)) {
      throw CLI::ValidationError("target excuse", "pass either TARGET REGION, or REGION --target TARGET");
    }
    if (s.target.empty()) s.target = args.excuse_names.front();
    args.excuse_party = args.excuse_names.back();
  });
  excuse_flags->duration("--for", args.excuse_for, "Duration of the excuse, e.g. 2h");
  excuse_flags->yes("--end", args.excuse_end, "End the excuse now");
  excuse_flags->yes("--new-name", args.new_name, "Accept a region name that has never joined this target");
  add_decision(*excuse_flags, s);
  auto [rebind, rebind_flags] =
      add_command(commands, *target, "rebind", "Bind a target to a restored, cloned or moved database");
  rebind->add_option("target", s.target, "The target")->required();
  add_database(*rebind_flags, s);
  add_decision(*rebind_flags, s);
  auto [archive, archive_flags] = add_command(commands, *target, "archive",
                                              "Hide an unused target from lists; its state and fencing token are kept");
  archive->add_option("target", s.target, "The target")->required();
  archive_flags->yes("--undo", args.unarchive, "List it again; the next run or instance also does that");
  add_decision(*archive_flags, s);
}

void declare_history(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<HistoryArgs>("history");
  auto [history, flags] = add_command(commands, app, "history", "Show or correct the history of applied migrations");
  add_target(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
  history->require_subcommand(0, 1);
  auto [adopt, adopt_flags] = add_command(commands, *history, "adopt", "Import the history of another migration tool");
  adopt_flags->text("--at", args.at,
                    "Record the migrations up to this one as applied [read from the other tool's table]");
  add_target(*adopt_flags, s);
  add_database(*adopt_flags, s);
  add_directory(*adopt_flags, s);
  add_actor(*adopt_flags, s);
  add_output(*adopt_flags, s);
  auto [accept, accept_flags] =
      add_command(commands, *history, "accept",
                  "Accept the new text of a changed migration that is applied, or withdrawn after it began");
  accept->add_option("migration", args.step, "The migration, e.g. 0003")->required();
  add_target(*accept_flags, s);
  add_database(*accept_flags, s);
  add_directory(*accept_flags, s);
  add_actor(*accept_flags, s);
  add_output(*accept_flags, s);
  auto [mark, mark_flags] =
      add_command(commands, *history, "mark-applied",
                  "Record a migration whose changes the database already has, without running it");
  mark->add_option("migration", args.step, "The migration, e.g. 0003")->required();
  mark->add_option("--requires", args.required,
                   "Refuse unless this migration is applied, such as the last one that a squash replaces")
      ->type_name("TEXT");
  mark_flags->yes("--allow-out-of-order", s.allow_out_of_order, "Also if an earlier migration is pending");
  add_target(*mark_flags, s);
  add_database(*mark_flags, s);
  add_directory(*mark_flags, s);
  add_stages(*mark_flags, s);
  add_actor(*mark_flags, s);
  add_output(*mark_flags, s);
  auto [repair, repair_flags] =
      add_command(commands, *history, "repair",
                  "Allow an interrupted non-transactional migration to run again (with a daemon, use syzygy resolve)");
  repair->add_option("migration", args.step, "The migration, e.g. 0003")->required();
  add_database(*repair_flags, s);
  add_actor(*repair_flags, s);
  add_output(*repair_flags, s);
}

void declare_guard(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<GuardArgs>("guard");
  auto [guard, flags] =
      add_command(commands, app, "guard", "Manage the PostgreSQL event trigger that blocks stale syzygy exec runs");
  add_database(*flags, s);
  add_output(*flags, s);
  guard->require_subcommand(0, 1);
  auto [install, install_flags] =
      add_command(commands, *guard, "install", "Create or replace the guard (needs a superuser)");
  add_database(*install_flags, s);
  install_flags
      ->one_of("--mode", args.mode, "reject: refuse DDL with a stale token; require: also refuse DDL without a token",
               {"reject", "require"})
      ->capture_default_str();
  install_flags->list("--allow-role", args.allow_roles, "Login roles whose DDL needs no token, with --mode require");
  install_flags->yes("--print", args.print_only, "Print the SQL for a superuser, and change nothing");
  add_actor(*install_flags, s);
  auto [remove, remove_flags] = add_command(commands, *guard, "remove", "Remove the guard (needs a superuser)");
  add_database(*remove_flags, s);
  add_actor(*remove_flags, s);
}

void declare_workload(CLI::App& app, Commands& commands, Settings& s) {
  commands.arguments_of<WorkloadArgs>("workload");
  CLI::App* workload =
      add_command(commands, app, "workload", "Export the statements that the application runs, for syzygy verify")
          .first;
  workload->require_subcommand(1);
  auto [sub, flags] = add_command(commands, *workload, "export",
                                  "Print the statements in pg_stat_statements as JSON, without literals or comments");
  add_database(*flags, s);
  {
    const Flags::Group database(*flags, "Database");
    flags->each("--replica", s.replicas, "A standby of --database, whose statements are added; repeatable")
        ->type_name("URL");
  }
  const std::string example = R"(Example:
  syzygy workload export --database postgresql://monitor@db/orders --replica postgresql://monitor@db-2/orders > workload.json)";
  workload->footer(example);
  sub->footer(example +
              "\n\nIt only reads. Exit codes: 0 exported; 2 usage; 66 a server or its statistics cannot be read.");
}

void declare_sever(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SeverArgs>("sever");
  auto [sub, flags] = add_command(commands, app, "sever", "Abort a waiting or running round, and end the votes for it");
  add_target(*flags, s);
  flags->text("--round", args.round, "The round [the running one, else all waiting ones]");
  add_decision(*flags, s);
}

void declare_leave(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<LeaveArgs>("leave");
  auto [sub, flags] = add_command(commands, app, "leave", "Remove a process from its round");
  add_target(*flags, s);
  flags->text("--incarnation", args.incarnation, "The process's incarnation ID, from syzygy status --output json");
  add_decision(*flags, s);
}

void declare_resolve(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<ResolveArgs>("resolve");
  auto [sub, flags] = add_command(commands, app, "resolve",
                                  "Record the outcome of an INDETERMINATE round, after inspecting the database");
  add_target(*flags, s);
  add_database(*flags, s);
  add_directory(*flags, s);
  flags->text("--round", args.round, "The round [the INDETERMINATE one]");
  flags->one_of("--as", args.verdict,
                "The outcome, if the database does not show it. succeeded: record the interrupted step as applied; "
                "failed: let it run again",
                {"succeeded", "failed"});
  flags->number("--revision", args.revision, "The revision of the target that you inspected [the current one]");
  flags->yes("--attest-stopped", args.attest_stopped,
             "Confirm that the lost run's processes and sessions have stopped");
  flags->yes("--attest-database-gone", args.attest_database_gone, "Confirm that the database no longer exists");
  add_decision(*flags, s);
}

void declare_doctor(CLI::App& app, Commands& commands, Settings& s) {
  commands.arguments_of<DoctorArgs>("doctor");
  auto [sub, flags] =
      add_command(commands, app, "doctor", "Diagnose the daemon, database and migrations, and suggest fixes");
  add_target(*flags, s);
  add_party(*flags, s);
  sub->add_flag("--local", s.local, "Skip the daemon; --database defaults to DATABASE_URL. Only on the command line");
  add_database(*flags, s);
  add_replicas(*flags, s);
  add_directory(*flags, s);
  add_keep_dropped(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
}

void declare_audit(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<AuditArgs>("audit");
  auto [sub, flags] = add_command(commands, app, "audit", "Show or verify the audit log of operator actions");
  add_target(*flags, s);
  sub->add_option_function<std::string>(
         "--since",
         [&args](const std::string& text) {
           const auto since = read_since(text, std::time(nullptr));
           if (!since) {
             throw CLI::ValidationError(
                 "--since",
                 "\"" + ascii_excerpt(text) + "\" is not an age or a date; use a value such as 12h, 7d or 2026-11-30");
           }
           args.since_seconds = *since;
         },
         "Only newer entries: an age such as 12h or 7d, or a date such as 2026-11-30 (UTC)")
      ->type_name("TIME");
  flags->yes("--verify", args.verify, "Verify the hash chain; exit 1 if an entry was changed or removed");
  add_daemon(*flags, s);
  add_output(*flags, s);
  sub->footer(R"(Example:
  syzygy audit --target orders --since 7d

Exit codes: 0 success; 1 --verify found a damaged log; 77 the token lacks the admin role.)");
}

}  // namespace

void declare_operators(CLI::App& app, Commands& commands, Settings& s) {
  declare_status(app, commands, s);
  declare_target(app, commands, s);
  declare_history(app, commands, s);
  declare_backfill(app, commands, s);
  declare_dropped(app, commands, s);
  declare_guard(app, commands, s);
  declare_workload(app, commands, s);
  declare_sever(app, commands, s);
  declare_leave(app, commands, s);
  declare_resolve(app, commands, s);
  declare_doctor(app, commands, s);
  declare_audit(app, commands, s);
}

}  // namespace syzygy::cli
