// Commands that analyse migration files and need no daemon: lint, verify, explain, plan, split, check.
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

void add_findings_output(Flags& flags, Settings& s) {
  flags
      .one_of("--output", s.output, "text, json, sarif, github, gitlab or junit",
              {"text", "json", "sarif", "github", "gitlab", "junit"})
      ->capture_default_str();
}

// The verdict must predict `migrate`.
void add_order_setting(Flags& flags, Settings& s) {
  flags.yes("--allow-out-of-order", s.allow_out_of_order, "")->group("");
}

void declare_lint(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<LintArgs>("lint");
  auto [sub, flags] =
      add_command(commands, app, "lint", "Find migrations that break running code, block queries or lose data");
  sub->add_option("path", args.paths, "The migrations directory [--dir], or the files in it to check");
  add_directory(*flags, s);
  add_stages(*flags, s);
  flags->text("--since", args.since, "Only migrations that changed since this git revision, e.g. origin/main");
  add_database(*flags, s);
  flags->list("--include", args.include, "Only files that match one of these globs");
  flags->list("--exclude", args.exclude, "Skip files that match one of these globs");
  flags->text("--baseline", args.baseline, "Ignore the findings listed in this file");
  flags->text("--write-baseline", args.write_baseline, "Write all findings to this file, and exit 0");
  flags->list("--severity", args.severity, "RULE=off|note|warning|error; overrides [lint.severity] in syzygy.toml");
  flags->yes("--warnings-as-errors", args.warnings_as_errors, "Exit 1 for warnings too");
  flags->yes("--quality", args.quality, "Also check schema design, such as json, char(n) and 32-bit keys");
  flags->yes("--one-phase", args.one_phase,
             "Assume that all migrations run before the deployment, as with other tools");
  add_dialect(*flags, s);
  flags->number("--server-version", args.server_version, "PostgreSQL's major version [that of --database, else 15]");
  add_findings_output(*flags, s);
  sub->footer(R"(Example:
  syzygy lint migrations/ --since origin/main

Exit codes: 0 clean, 1 findings, 2 usage or other error.)");
}

void declare_verify(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<VerifyArgs>("verify");
  auto [sub, flags] = add_command(
      commands, app, "verify",
      "Check the application's real queries against the pending migrations, or prove their down migrations");
  flags->text("--workload", args.workload, "The file that syzygy workload export wrote, or a .sql file of queries");
  flags->yes("--down", args.down, "Prove each pending down migration: up, down, compare the schemas, and up again");
  add_scratch(*flags, s);
  flags->command("--password-command", s.password_command,
                 "Shell command that prints the password for --scratch. Not read from syzygy.toml");
  flags->text("--from", args.from,
              "The last applied migration; zero if there is none [the workload's history, else the last on the default "
              "branch]");
  flags->text("--schema", args.schema,
              "Build the current schema from this output of pg_dump --schema-only, not from the migrations");
  add_directory(*flags, s);
  add_stages(*flags, s);
  add_dialect(*flags, s);
  flags->text("--baseline", args.baseline, "Ignore the findings listed in this file");
  flags->text("--write-baseline", args.write_baseline, "Write all findings to this file, and exit 0");
  flags->yes("--warnings-as-errors", args.warnings_as_errors, "Exit 1 for warnings too");
  flags->number("--min-coverage", args.min_coverage, "Fail if a smaller percentage of the calls could be checked [90]")
      ->check(CLI::Range(std::uint32_t{0}, std::uint32_t{100}).description(""));
  add_findings_output(*flags, s);
  sub->footer(R"(Examples:
  syzygy verify --dir migrations --workload workload.json --scratch postgresql://postgres@localhost/postgres
  syzygy verify --dir migrations --workload queries.sql --from 0041
  syzygy verify --dir migrations --down

The queries are prepared and explained, never executed. The temporary database and its roles are removed afterwards.
Exit codes: 0 clean, 1 findings, 2 too few calls could be checked, usage or other error.)");
}

void declare_explain(CLI::App& app, Commands& commands) {
  auto& args = commands.arguments_of<ExplainArgs>("explain");
  CLI::App* sub =
      add_command(commands, app, "explain", "Describe a lint rule and its safe alternative, or list all rules").first;
  sub->add_option("rule", args.rule, "The rule's name in Syzygy, django-migration-linter or squawk");
}

void declare_plan(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<PlanArgs>("plan");
  auto [sub, flags] = add_command(commands, app, "plan", "Show which migrations would run and which are deferred");
  sub->add_option("directory", args.directory, "The migrations directory [--dir]");
  add_target(*flags, s);
  add_database(*flags, s);
  add_directory(*flags, s);
  add_output(*flags, s);
  add_dialect(*flags, s);
  add_deployment(*flags, s);
  add_stages(*flags, s);
  add_range(*flags, s);
  flags->text("--since", args.since, "Without --database: treat the migrations in this git revision as applied");
  sub->footer(R"(Examples:
  syzygy plan migrations/ --pre-deploy                          # as on an empty database
  syzygy plan migrations/ --pre-deploy --since origin/main      # what this branch adds
  syzygy plan --target orders --database postgresql://... --dir migrations --pre-deploy --output json

With --target and --database, the plan hash is the one that `syzygy migrate` would send to the daemon.
Exit codes: 0 success, even if nothing is pending; 2 usage; 65 invalid migrations; 66 database error.)");
}

void declare_split(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SplitArgs>("split");
  auto [sub, flags] =
      add_command(commands, app, "split", "Prepare the branch: split its migrations into safe steps, and check it");
  sub->add_option("file", args.file, "One migration's file [with steps_files = true, the whole branch]");
  add_database(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  // Runs before unset flags are filled from the environment and syzygy.toml.
  sub->callback([&args, &s] { args.names_database = !s.database.empty(); });
  flags->text("--since", args.since,
              "Only split the migrations added since this git revision; neither capture nor check them");
  flags->text("--base", args.base, "The git revision that the branch will be merged into [the default branch]");
  flags->yes("--check", args.check, "Write nothing; exit 1 if there is something to split");
  flags->configure_alias(flags->yes("--diff,--dry-run", args.diff, "Write nothing; show what would be written"));
  flags->yes("--organize", args.organize, "Only sort the statements by stage, without rewriting them");
  flags->each("--default", args.bridging_defaults,
              "Temporary default for a NOT NULL column during the deployment: [[TABLE.]COLUMN=]EXPRESSION");
  flags->each("--stage", args.answers, "Answer split's question about a stage; LINE=STAGE answers one of several")
      ->type_name("TEXT:{both,post_deploy,pre_deploy}");
  flags->each("--reverse", args.reverses,
              "Copy new code's writes back to an old column during the deployment: [TABLE.]COLUMN = EXPRESSION");
  flags->each("--fill", args.fills,
              "How long a new column depends on an input that stays: [[TABLE.]COLUMN=]follow, once or existing");
  flags->yes("--bridge-renames", args.bridge_renames,
             "Keep both names working until the post-deploy migration drops the old one");
  flags->yes("--allow-triggers", args.allow_triggers,
             "Accept that a backfill fires the UPDATE triggers that it cannot skip");
  flags->yes("--allow-published", args.allow_published,
             "Accept that a published table gets a helper column, which its subscribers need first");
  flags->yes("--drop-defaults", args.drop_defaults,
             "Drop the defaults of new columns after the deployment, if the application supplies them");
  flags->text("--finish", args.finish, "Finish an interrupted split of this directory");
  sub->add_flag("--fold", args.fold, "For the Django package: print a steps file with its guards moved to the end");
  add_stages(*flags, s);
  add_schema_file(*flags, s);
  add_order_setting(*flags, s);
  sub->footer(R"(Examples:
  syzygy split                                                  # the whole branch
  syzygy split migrations/0007_drop_email.sql --diff            # previews the steps of one migration
  syzygy split migrations/0008_phone.sql --default "phone=''"   # a temporary default for a NOT NULL column
  syzygy split migrations/0009_mixed.sql --organize             # only sorts the statements
  syzygy split migrations/0011_total.sql --reverse "price = total / 100.0"

With steps_files = true, it writes steps beside the migration. Otherwise it replaces the migration, which must not have been
applied anywhere. The schema is read from earlier migrations, or from --database. With that flag on the command line, the
branch's migrations that this database has not begun are split again.
Exit codes: 0 written, or nothing to split; 1 with --check: there is something to split; 2 usage; 65 it cannot be split,
or the branch cannot ship.)");
}

void declare_check(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<CheckArgs>("check");
  auto [sub, flags] = add_command(commands, app, "check", "Check that a branch's migrations can ship in one release");
  sub->add_option("directory", args.directory, "The migrations directory [--dir, or the repository's only one]");
  flags->text("--base", args.base, "The git revision that the branch will be merged into [the default branch]");
  flags->yes("--strict", args.strict, "Fail on blocked tables even without steps files, and on any lint error");
  // Not a setting: a pull request must not reach the database that the pipelines configure.
  sub->add_flag(
      "--rows", args.rows,
      "Count the rows of the configured database that pending constraints would reject. Only on the command line");
  flags->duration("--rows-timeout", args.rows_timeout, "How long each query of --rows may take. 0: no limit [30s]");
  add_database(*flags, s);
  sub->get_option("--database")
      ->description(
          "Lint with this database's tables and sizes, and run the guards of the steps, read-only. Without --rows, "
          "only on the command line");
  // Runs before unset flags are filled from the environment and syzygy.toml.
  sub->callback([&args, &s] {
    args.database = s.database;
    args.names_directory = !args.directory.empty() || !s.dir.empty();
    args.replays = !s.scratch.empty();
    if (!s.setup_file.empty()) args.schema_flag = "--setup-file";
    if (!s.scratch.empty()) args.schema_flag = "--scratch";
    if (!s.schema_file.empty()) args.schema_flag = "--schema-file";
  });
  add_stages(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  add_schema_file(*flags, s);
  add_order_setting(*flags, s);
  flags->one_of("--output", s.output, "text, json, github or markdown", {"text", "json", "github", "markdown"})
      ->capture_default_str();
  sub->footer(R"(Examples:
  syzygy check
  syzygy check --strict --output github         # annotations on the pull request
  syzygy check --output markdown                # a comment for the pull request
  syzygy check --rows                           # also asks DATABASE_URL about existing rows
  syzygy check migrations/ --base origin/next
  syzygy check --scratch postgresql://postgres@localhost/postgres

With --scratch on the command line, it runs the branch's migrations and steps on that server, as a superuser.
Exit codes: 0 the branch can ship; 1 with --strict: it has a lock hazard or a lint error; 2 usage or git error; 65 the branch cannot ship in one release;
66 with --rows: database error.)");
}

}  // namespace

void declare_files(CLI::App& app, Commands& commands, Settings& s) {
  declare_lint(app, commands, s);
  declare_verify(app, commands, s);
  declare_explain(app, commands);
  declare_plan(app, commands, s);
  declare_split(app, commands, s);
  declare_check(app, commands, s);
}

}  // namespace syzygy::cli
