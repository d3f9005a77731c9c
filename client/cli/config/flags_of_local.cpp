// Commands that need no daemon: init, new, withdraw, list, redo, abandon. Also the rules of migrate --local.
#include "base/text.h"
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

// Only commands that cannot work without a database and that involve no daemon. For any other, a variable that the
// application happens to set would change what the command does.
bool reads_database_url(const Settings& s) {
  if (!s.tenant.empty()) return true;
  if (s.command == "history") return !s.subcommand.empty() || s.target.empty();
  return s.local || s.rehearse || s.command == "list" || s.command == "abandon" || s.command == "backfill" ||
         s.command == "drift" || s.command == "dropped";
}

// A project that lists its regions has chosen DATABASE_URL for its deployments too, unless it passes --database "".
// With a quorum, only `migrate` reads it, because it cannot work without a database. The checks of a pull request never
// connect unasked.
bool deploys_with_database_url(const Flags& flags, const Settings& s) {
  static const std::set<std::string> kCommands{"migrate", "run", "sidecar", "wait", "can-deploy", "doctor", "workload"};
  const bool deploys =
      s.regions.empty() ? s.command == "migrate" && (s.quorum || !s.expect.empty()) : kCommands.contains(s.command);
  return deploys && flags.origin("--database") == Origin::kDefault;
}

// A pipeline must never become a local run because a file or a variable says so.
std::string conflict_with_local(const Settings& s, const MigrateArgs& args) {
  if (args.local_given) {
    if (!args.coordination_given && !args.break_glass) return {};
    return "--local runs without a daemon, so it cannot be combined with --target, --region, --quorum, --expect, "
           "--vote, --unused-for or --break-glass; remove either";
  }
  if (!args.coordination_given && !args.break_glass && s.party.empty() && !s.quorum && s.expect.empty()) return {};
  return "local is set in syzygy.toml or SYZYGY_LOCAL, but this run also has settings for coordination. Pass "
         "--local=false to migrate through the daemon, or --local for a development database";
}

void declare_withdraw(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<WithdrawArgs>("withdraw");
  auto [sub, flags] =
      add_command(commands, app, "withdraw", "Withdraw or correct a merged migration that is not applied");
  sub->add_option("migration", args.migrations, "The migrations, e.g. 0003")->required();
  flags->text("--reason", s.reason, "Reason, written in the file");
  sub->add_flag("--corrected", args.corrected, "Keep the file as this branch has edited it. Only on the command line");
  flags->text("--base", args.base, "The git revision on which it is merged [the default branch]");
  add_stages(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  add_output(*flags, s);
  sub->footer(R"(Examples:
  syzygy withdraw 0003 --reason "the mobile app still reads fax"     # the file stays, and does nothing
  syzygy withdraw 0004 --corrected --reason "failed on duplicates"   # after you have edited it

Only files change. migrate then refuses a database in which the earlier text is applied, begun or queued.
Exit codes: 0 written; 2 usage or git error; 65 no such merged migration, or it cannot be withdrawn.)");
}

}  // namespace

std::string resolve_local(const Flags& flags, Settings& s, const Arguments& arguments,
                          const std::function<const char*(const std::string&)>& environment) {
  if (s.rehearse) s.local = false;  // of syzygy.toml or SYZYGY_LOCAL; the command refuses the flag
  if (const auto* args = std::get_if<MigrateArgs>(&arguments); args != nullptr && s.local) {
    if (std::string conflict = conflict_with_local(s, *args); !conflict.empty()) return conflict;
  }
  if (std::holds_alternative<RedoArgs>(arguments)) s.local = true;
  if (s.local) {
    // A name in the fence row would mark the database as coordinated.
    s.target.clear();
    s.party.clear();
  }
  const auto* check = std::get_if<CheckArgs>(&arguments);
  if (check != nullptr && !check->rows) s.database = check->database;
  const bool reads_url =
      reads_database_url(s) || (check != nullptr && check->rows) || deploys_with_database_url(flags, s);
  if (const char* url = environment("DATABASE_URL"); url != nullptr && s.database.empty() && reads_url) {
    s.database = trim(url);
    s.database_from_url = !s.database.empty();
  }
  return {};
}

void declare_local(CLI::App& app, Commands& commands, Settings& s) {
  commands.arguments_of<InitArgs>("init");
  auto [init, init_flags] =
      add_command(commands, app, "init", "Find the project's migrations and their format, and write syzygy.toml");
  add_directory(*init_flags, s);
  add_dialect(*init_flags, s);
  add_output(*init_flags, s);
  init->footer(R"(Examples:
  syzygy init                                      # detects an existing directory, or creates migrations/
  syzygy init --dir db/migrations --format goose

Exit codes: 0 written; 2 usage, syzygy.toml exists, or --dir is needed; 65 the directory cannot be read.)");

  auto& args = commands.arguments_of<NewArgs>("new");
  auto [create, create_flags] =
      add_command(commands, app, "new", "Create the next migration in the directory's format");
  create->add_option("name", args.name, "What the migration does, e.g. add_email")->required();
  add_directory(*create_flags, s);
  add_dialect(*create_flags, s);
  add_output(*create_flags, s);
  create->footer(R"(Example:
  syzygy new add_email

Exit codes: 0 created; 2 usage, or the files cannot be written; 65 invalid name, or the directory cannot be read.)");

  declare_withdraw(app, commands, s);

  const auto add_project = [&](const std::string& name, const std::string& help) {
    const std::pair<CLI::App*, Flags*> command = add_command(commands, app, name, help);
    add_database(*command.second, s);
    add_directory(*command.second, s);
    add_stages(*command.second, s);
    add_output(*command.second, s);
    return command.first;
  };
  commands.arguments_of<ListArgs>("list");
  add_project("list", "List the applied and pending migrations")->footer(R"(Example:
  syzygy list --database postgresql://orders@db/orders --dir migrations

Without --database, DATABASE_URL is used. Exit codes: 0 success; 2 usage; 65 invalid migrations; 66 database error.)");

  commands.arguments_of<RedoArgs>("redo");
  CLI::App* redo = add_project("redo", "Revert the last migration of a development database, and apply it again");
  add_filtered_rows(commands.flags.at("redo"), s);
  add_keep_dropped(commands.flags.at("redo"), s);
  add_schema_file(commands.flags.at("redo"), s);
  redo->footer(R"(Example:
  syzygy redo --database sqlite:app.db --dir migrations

Without --database, DATABASE_URL is used. The file may have changed since it was applied.
Exit codes: 0 success; 2 usage; 65 no down migration, or invalid migrations; 66 database error; 80 the migration failed;
82 a daemon coordinates the database.)");

  auto& abandonment = commands.arguments_of<AbandonArgs>("abandon");
  CLI::App* abandon = add_project("abandon", "Take back the applied steps of a half-finished migration");
  Flags& abandon_flags = commands.flags.at("abandon");
  abandon->add_option("migration", abandonment.migration, "The migration, e.g. 0042")->required();
  abandon->add_flag("--ignore-gate", abandonment.ignore_gate, "No release that has the migration is running");
  abandon->add_flag("--by-hand", abandonment.by_hand, "The steps were undone by hand: only record that");
  add_filtered_rows(abandon_flags, s);
  add_keep_dropped(abandon_flags, s);
  add_target(abandon_flags, s);
  add_actor(abandon_flags, s);
  abandon->footer(R"(Example:
  syzygy abandon 0042 --database postgresql://orders@db/orders --dir migrations --reason "old rows do not convert"

It needs no daemon, and refuses if a step has changed existing data or added a column that may hold some.
Without --database, DATABASE_URL is used. Exit codes: 0 success; 2 usage; 65 refused; 66 database error; 80 a statement failed.)");
}

}  // namespace syzygy::cli
