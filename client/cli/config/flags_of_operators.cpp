// What operators look at and decide: status, target, history, guard, sever, leave, resolve, doctor, audit.
#include <ctime>

#include "base/name.h"
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

// Of --since: how long ago, or a day. In seconds since 1970.
std::optional<std::int64_t> read_since(const std::string& text, std::int64_t now) {
  std::tm day{};
  const char* end = ::strptime(text.c_str(), "%Y-%m-%d", &day);
  if (end != nullptr && *end == '\0') return ::timegm(&day);
  const auto ago = parse_duration(text);
  return ago ? std::optional(now - ago->count() / 1'000) : std::nullopt;
}

void declare_status(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<StatusArgs>("status");
  auto [sub, flags] = add_command(commands, app, "status", "Who is here, who is missing, who applies, which step");
  add_target(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
  flags->yes("--watch", args.watch, "Stay, and show each change");
}

void declare_target(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<TargetArgs>("target");
  CLI::App* target = app.add_subcommand("target", "Pin a quorum, excuse a party, rebind a target");
  target->require_subcommand(1);
  auto [set, set_flags] =
      add_command(commands, *target, "set", "Pin the quorum or the roster of a target on the server");
  set->add_option("target", s.target, "The target")->required();
  set_flags->number("--quorum", s.quorum, "How many clusters must be here");
  set_flags->list("--expect", s.expect, "Exactly which clusters must be here");
  set_flags->yes("--clear", args.clear_pin, "Remove the pin");
  add_decision(*set_flags, s);
  auto [excuse, excuse_flags] = add_command(commands, *target, "excuse", "Go on without a party for a time");
  excuse->add_option("target", s.target, "The target")->required();
  excuse->add_option("party", args.excuse_party, "The party that is not waited for")->required();
  excuse_flags->duration("--for", args.excuse_for, "For how long, e.g. 2h");
  excuse_flags->yes("--end", args.excuse_end, "End the excuse now");
  excuse_flags->yes("--new-name", args.new_name,
                    "The party is meant, though none of that name ever came to this target");
  add_decision(*excuse_flags, s);
  auto [rebind, rebind_flags] =
      add_command(commands, *target, "rebind", "The target's database was restored, cloned or moved: bind it anew");
  rebind->add_option("target", s.target, "The target")->required();
  add_database(*rebind_flags, s);
  add_decision(*rebind_flags, s);
}

void declare_history(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<HistoryArgs>("history");
  auto [history, flags] =
      add_command(commands, app, "history", "What was applied, by whom, when; adopt, accept and repair");
  add_target(*flags, s);
  add_database(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
  history->require_subcommand(0, 1);
  auto [adopt, adopt_flags] = add_command(commands, *history, "adopt", "Take over what another tool applied");
  adopt_flags->text("--at", args.at, "Everything up to this migration counts as applied [read the other tool's table]");
  add_target(*adopt_flags, s);
  add_database(*adopt_flags, s);
  add_directory(*adopt_flags, s);
  add_actor(*adopt_flags, s);
  add_output(*adopt_flags, s);
  auto [accept, accept_flags] =
      add_command(commands, *history, "accept", "A file that was applied has changed, and that is well");
  accept->add_option("migration", args.step, "The migration, e.g. 0003")->required();
  add_target(*accept_flags, s);
  add_database(*accept_flags, s);
  add_directory(*accept_flags, s);
  add_actor(*accept_flags, s);
  add_output(*accept_flags, s);
  auto [repair, repair_flags] = add_command(
      commands, *history, "repair",
      "A migration outside a transaction was cut off; I looked, and it may run again (with a daemon: syzygy "
      "resolve)");
  repair->add_option("migration", args.step, "The migration, e.g. 0003")->required();
  add_database(*repair_flags, s);
  add_actor(*repair_flags, s);
}

void declare_guard(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<GuardArgs>("guard");
  auto [guard, flags] =
      add_command(commands, app, "guard", "The trigger in a PostgreSQL target that refuses stale wrapped tools");
  add_database(*flags, s);
  add_output(*flags, s);
  guard->require_subcommand(0, 1);
  auto [install, install_flags] = add_command(commands, *guard, "install", "Create it, or replace it (as a superuser)");
  add_database(*install_flags, s);
  install_flags
      ->one_of("--mode", args.mode, "reject: DDL with a stale token; require: also DDL without one",
               {"reject", "require"})
      ->capture_default_str();
  install_flags->list("--allow-role", args.allow_roles, "Login roles whose DDL needs no token, with --mode require");
  install_flags->yes("--print", args.print_only, "Print the SQL for a superuser, and change nothing");
  add_actor(*install_flags, s);
  auto [remove, remove_flags] = add_command(commands, *guard, "remove", "Remove it (as a superuser)");
  add_database(*remove_flags, s);
  add_actor(*remove_flags, s);
}

void declare_sever(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SeverArgs>("sever");
  auto [sub, flags] = add_command(commands, app, "sever", "Dissolve a gathering round, or ask a running one to stop");
  add_target(*flags, s);
  flags->text("--round", args.round, "The round [the one that holds the target, else all that gather]");
  add_decision(*flags, s);
}

void declare_leave(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<LeaveArgs>("leave");
  auto [sub, flags] = add_command(commands, app, "leave", "Take a process out of its round");
  add_target(*flags, s);
  flags->text("--incarnation", args.incarnation, "The process, as syzygy status --output json names it");
  add_decision(*flags, s);
}

void declare_resolve(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<ResolveArgs>("resolve");
  auto [sub, flags] =
      add_command(commands, app, "resolve", "Say how an INDETERMINATE round ended, after having looked");
  add_target(*flags, s);
  add_database(*flags, s);
  add_directory(*flags, s);
  flags->text("--round", args.round, "The round [the INDETERMINATE one]");
  flags->one_of("--as", args.verdict,
                "How it ended, if the database does not show it. succeeded: record the interrupted step as applied; "
                "failed: let it run again",
                {"succeeded", "failed"});
  flags->number("--revision", args.revision, "The target's revision that you saw [the present one]");
  flags->yes("--attest-stopped", args.attest_stopped,
             "I made sure that processes and sessions of the lost run are gone");
  flags->yes("--attest-database-gone", args.attest_database_gone, "The database no longer exists");
  add_decision(*flags, s);
}

void declare_doctor(CLI::App& app, Commands& commands, Settings& s) {
  commands.arguments_of<DoctorArgs>("doctor");
  auto [sub, flags] = add_command(commands, app, "doctor", "Check what usually goes wrong, and say what to type next");
  add_target(*flags, s);
  flags->text("--party", s.party, "The name of this cluster");
  add_database(*flags, s);
  add_replicas(*flags, s);
  add_directory(*flags, s);
  add_daemon(*flags, s);
  add_output(*flags, s);
}

void declare_audit(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<AuditArgs>("audit");
  auto [sub, flags] =
      add_command(commands, app, "audit", "What operators did: who, from where, why; and whether the log is whole");
  add_target(*flags, s);
  sub->add_option_function<std::string>(
         "--since",
         [&args](const std::string& text) {
           const auto since = read_since(text, std::time(nullptr));
           if (!since) {
             throw CLI::ValidationError("--since", "\"" + printable(text) + "\" is neither 12h, 7d nor 2026-11-30");
           }
           args.since_seconds = *since;
         },
         "Only since then: 12h or 7d ago, or a day such as 2026-11-30 (UTC)")
      ->type_name("TIME");
  flags->yes("--verify", args.verify, "Check the whole chain: exit 1 where an entry was changed or is missing");
  add_daemon(*flags, s);
  add_output(*flags, s);
  sub->footer("Exit codes: 0, or 1 with --verify where the log is broken; 77 without the role admin.");
}

}  // namespace

void declare_operators(CLI::App& app, Commands& commands, Settings& s) {
  declare_status(app, commands, s);
  declare_target(app, commands, s);
  declare_history(app, commands, s);
  declare_guard(app, commands, s);
  declare_sever(app, commands, s);
  declare_leave(app, commands, s);
  declare_resolve(app, commands, s);
  declare_doctor(app, commands, s);
  declare_audit(app, commands, s);
}

}  // namespace syzygy::cli
