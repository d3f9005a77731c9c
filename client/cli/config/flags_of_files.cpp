// What reads migrations, and needs no daemon: lint, explain, plan, split, check.
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

void declare_lint(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<LintArgs>("lint");
  auto [sub, flags] =
      add_command(commands, app, "lint", "What in these migrations breaks code, blocks, rewrites or loses data");
  sub->add_option("path", args.paths, "The migrations directory [--dir], or files of it: then only those");
  add_directory(*flags, s);
  add_stages(*flags, s);
  flags->text("--since", args.since, "Only migrations that changed since this git revision, e.g. origin/main");
  add_database(*flags, s);
  flags->list("--include", args.include, "Only files that match one of these globs");
  flags->list("--exclude", args.exclude, "No files that match one of these globs");
  flags->text("--baseline", args.baseline, "Leave out the findings that this file lists");
  flags->text("--write-baseline", args.write_baseline, "Write all findings to this file, and end well");
  flags->list("--severity", args.severity, "RULE=off|note|warning|error, over [lint.severity] in syzygy.toml");
  flags->yes("--warnings-as-errors", args.warnings_as_errors, "End with 1 on warnings, too");
  flags->yes("--quality", args.quality, "Also what is only bad taste: json, char(n), keys of 32 bits ...");
  flags->yes("--one-phase", args.one_phase,
             "Judge as if everything ran before the deployment, as other tools apply it");
  add_dialect(*flags, s);
  flags->number("--server-version", args.server_version, "PostgreSQL's major version [asked with --database, else 15]");
  flags
      ->one_of("--output", s.output, "text, json, sarif, github, gitlab or junit",
               {"text", "json", "sarif", "github", "gitlab", "junit"})
      ->capture_default_str();
  sub->footer("Exit codes: 0 clean, 1 findings, 2 it could not run.");
}

void declare_explain(CLI::App& app, Commands& commands) {
  auto& args = commands.arguments_of<ExplainArgs>("explain");
  CLI::App* sub =
      add_command(commands, app, "explain", "What a hazard is, its lock, the safe form; without a name, all of them")
          .first;
  sub->add_option("rule", args.rule, "Its name, or what django-migration-linter or squawk call it");
}

void declare_plan(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<PlanArgs>("plan");
  auto [sub, flags] =
      add_command(commands, app, "plan", "What runs now, in which order, what is held back, and why; changes nothing");
  sub->add_option("directory", args.directory, "The migrations directory [--dir]");
  add_target(*flags, s);
  add_database(*flags, s);
  add_directory(*flags, s);
  add_output(*flags, s);
  add_dialect(*flags, s);
  add_deployment(*flags, s);
  add_stages(*flags, s);
  add_range(*flags, s);
  flags->text("--since", args.since, "Without --database: what is on this git revision counts as applied");
  sub->footer(R"(Examples:
  syzygy plan migrations/ --pre-deploy                          # as on an empty database
  syzygy plan migrations/ --pre-deploy --since origin/main      # what this branch adds
  syzygy plan --target orders --database postgresql://... --dir migrations --pre-deploy --output json

The plan hash is what `syzygy migrate` would bring to the daemon; it needs --target and --database.
Exit codes: 0 there is a plan (also an empty one), 2 usage, 65 the plan cannot be made, 66 the database.)");
}

void declare_split(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SplitArgs>("split");
  auto [sub, flags] = add_command(commands, app, "split", "Write a migration as its pre-deploy and post-deploy halves");
  sub->add_option("file", args.file, "The migration's file");
  add_database(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  flags->yes("--check", args.check, "Write nothing; exit 1 if there is something to split");
  flags->yes("--diff", args.diff, "Write nothing; show what would be written");
  flags->yes("--organize", args.organize, "Only sort the statements into the halves; rewrite none");
  flags->each("--default", args.bridging_defaults,
              "COLUMN=EXPRESSION (or TABLE.COLUMN=, or for all EXPRESSION): what rows get until the deployment is "
              "through");
  flags->one_of("--stage", args.unclear_stage,
                "Where statements go whose stage cannot be told: pre_deploy or post_deploy",
                {"pre_deploy", "post_deploy"});
  flags->yes("--bridge-renames", args.bridge_renames,
             "Let both names work until the post-deploy half drops the old one");
  flags->yes("--allow-triggers", args.allow_triggers, "Accept that a backfill fires the table's UPDATE triggers");
  flags->yes("--drop-defaults", args.drop_defaults, "The code holds the defaults of new columns: drop them afterwards");
  flags->text("--finish", args.finish, "Finish an interrupted split of this directory");
  sub->footer(R"(Examples:
  syzygy split migrations/0007_drop_email.sql                   # writes the halves
  syzygy split migrations/0007_drop_email.sql --diff            # looks first
  syzygy split migrations/0008_phone.sql --default "phone=''"   # NOT NULL without a default needs one for a while
  syzygy split migrations/0009_mixed.sql --organize             # sorts, rewrites nothing
  syzygy split migrations/0010_rename.sql --bridge-renames      # both names work between the halves

Only for migrations that were applied nowhere yet. Columns are known from the migrations before it, or from --database.
Exit codes: 0 written, or nothing to split; 1 with --check: there is something to split; 2 usage; 65 it cannot be split.)");
}

void declare_check(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<CheckArgs>("check");
  auto [sub, flags] =
      add_command(commands, app, "check", "Can this branch ship in one pre-deploy, deploy, post-deploy? Else why not");
  sub->add_option("directory", args.directory, "The migrations directory [--dir]");
  flags->text("--base", args.base, "The git revision that it will be merged into, e.g. origin/main");
  add_stages(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  flags->one_of("--output", s.output, "text, json or github", {"text", "json", "github"})->capture_default_str();
  sub->footer(R"(Examples:
  syzygy check migrations/ --base origin/main
  syzygy check migrations/ --base origin/main --output github   # annotations on the pull request

Exit codes: 0 it can, 2 it could not be found out (usage, git), 65 it cannot.)");
}

}  // namespace

void declare_files(CLI::App& app, Commands& commands, Settings& s) {
  declare_lint(app, commands, s);
  declare_explain(app, commands);
  declare_plan(app, commands, s);
  declare_split(app, commands, s);
  declare_check(app, commands, s);
}

}  // namespace syzygy::cli
