// Commands that replay the migrations in a temporary database and read its schema: schema, drift, capture.
#include "client/cli/config/flags.h"

namespace syzygy::cli {
namespace {

void declare_schema(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<SchemaArgs>("schema");
  auto [sub, flags] = add_command(commands, app, "schema", "Print the schema that the migrations build");
  sub->add_flag("--write", args.write, "Write it to --schema-file. Only on the command line");
  add_schema_file(*flags, s);
  add_directory(*flags, s);
  add_dialect(*flags, s);
  sub->footer(R"(Examples:
  syzygy schema
  syzygy schema --write --schema-file schema.txt --scratch postgresql://postgres@localhost/postgres

The text is sorted, and meant for review; it is not SQL.
Exit codes: 0 success; 2 usage, or no scratch server; 65 the migrations are invalid or fail; 66 --scratch is unreachable.)");
}

void declare_drift(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<DriftArgs>("drift");
  auto [sub, flags] = add_command(commands, app, "drift", "Compare a database's schema with its applied migrations");
  flags
      ->each("--ignore", args.ignore,
             "Ignore differences in what matches, such as \"table public.events_*\" or \"grant *\"; repeatable")
      ->type_name("PATTERN");
  flags->duration("--lock-timeout", s.lock_timeout, "How long to wait for a table that is locked exclusively [500ms]");
  add_database(*flags, s);
  add_scratch(*flags, s);
  add_directory(*flags, s);
  add_output(*flags, s);
  sub->footer(R"(Example:
  syzygy drift --database postgresql://monitor@db/orders --dir migrations --scratch postgresql://postgres@localhost/postgres

It only reads the database, which may be a standby. Without --database, DATABASE_URL is used.
Exit codes: 0 no drift; 1 drift; 2 usage, or no scratch server of the database's version; 65 the applied migrations cannot be
replayed; 66 database error.)");
}

void declare_capture(CLI::App& app, Commands& commands, Settings& s) {
  auto& args = commands.arguments_of<CaptureArgs>("capture");
  auto [sub, flags] = add_command(commands, app, "capture",
                                  "Record the new migrations of Alembic, Rails, Knex or TypeORM as SQL files");
  CLI::Option* check = sub->add_flag(
      "--check", args.check, "Write nothing, and fail unless the files match the tool. Only on the command line");
  flags->text("--base", args.base,
              "For --check, the git revision that the branch will be merged into [the default branch]");
  CLI::Option* baseline = sub->add_option("--baseline", args.baseline,
                                          "Write the first file from this output of pg_dump. Only on the command line")
                              ->type_name("FILE")
                              ->excludes(check);
  sub->add_option("--accept", args.accept,
                  "Keep the captured files with these numbers, or all, although their code was reformatted or removed. "
                  "Only on the command line")
      ->type_name("ID")
      ->excludes(check)
      ->excludes(baseline);
  flags->duration_argument("--timeout", args.time_limit, "How long each run of the tool may take [10m]");
  add_scratch(*flags, s);
  add_directory(*flags, s);
  add_output(*flags, s);
  sub->footer(R"(Examples:
  syzygy capture
  syzygy capture --check --scratch postgresql://postgres@localhost/postgres
  syzygy capture --accept 0030

It runs the commands under [capture] in syzygy.toml, which syzygy init writes: status, run, run_to, history, ignore and sources.
Exit codes: 0 success; 1 --check found a difference; 2 usage, or no scratch server; 65 the tool failed, cannot be captured,
or has a migration that changed after its capture; 66 --scratch is unreachable.)");
}

}  // namespace

void add_scratch(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Temporary database");
  flags
      .text("--scratch", s.scratch,
            "A superuser on a disposable PostgreSQL server [a temporary server, from the installed programs]")
      ->type_name("URL");
  flags.text("--setup-file", s.setup_file,
             "SQL that creates what PostgreSQL has before the first migration, such as extensions");
}

void add_schema_file(Flags& flags, Settings& s) {
  const Flags::Group group(flags, "Temporary database");
  flags.text("--schema-file", s.schema_file,
             "The file with the output of syzygy schema: local runs update it, and check fails if it is out of date");
  add_scratch(flags, s);
}

void declare_schemas(CLI::App& app, Commands& commands, Settings& s) {
  declare_schema(app, commands, s);
  declare_drift(app, commands, s);
  declare_capture(app, commands, s);
}

}  // namespace syzygy::cli
