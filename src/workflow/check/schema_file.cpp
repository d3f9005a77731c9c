#include "workflow/check/schema_file.h"

#include <algorithm>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "workflow/check/replay_setup.h"
#include "workflow/check/schema_stamp.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

struct SchemaFileState {
  schema::SchemaFile file;
  std::string current;  // what it should contain
};

Result<SchemaFileState> schema_file_state(const Context& context, Replay replay) {
  auto file = SYZYGY_TRY(schema::read_schema_file(context.config.schema_file));
  auto current = SYZYGY_TRY(schema_text(context, file, FileVersion::kRequired, replay));
  return SchemaFileState{std::move(file), std::move(current)};
}

std::string write_command(const Config& config) {
  return "syzygy schema --write --schema-file " + for_shell(sanitize_line(config.schema_file)) +
         command_flags(config).directory + (config.dialect == migration::Dialect::kSqlite ? " --dialect sqlite" : "");
}

}  // namespace

Result<std::string> schema_text(const Context& context, const schema::SchemaFile& file, FileVersion version,
                                Replay replay) {
  Config config = context.config;
  if (!config.dialect) {
    const bool is_sqlite = file.text.empty() ? dialect_of(config) == migration::Dialect::kSqlite : file.major == 0;
    config.dialect = is_sqlite ? migration::Dialect::kSqlite : migration::Dialect::kPostgres;
  }
  // The text must not depend on one database.
  config.database.clear();
  config.url_placeholders.clear();
  const Context neutral = context.with(config);
  const auto files = SYZYGY_TRY(read_project(neutral));
  const SchemaStamp stamp(file.path, files);
  if (replay == Replay::kIfChanged && stamp.builds(file.text)) return file.text;
  const auto steps = SYZYGY_TRY(schema::pending_steps(files.directory, {}, replay_request(neutral)));
  schema::ReplayOptions options = replay_options(neutral, files);
  options.scratch.version = {file.major,
                             version == FileVersion::kRequired && file.major != 0 ? sanitize_line(file.path) : ""};
  const auto description = SYZYGY_TRY(schema::describe_steps(steps, std::move(options)));
  std::string text = schema::to_text(description);
  if (!file.path.empty()) stamp.remember(text);
  return text;
}

void refresh_schema_file(const Context& context) {
  const std::string path = sanitize_line(context.config.schema_file);
  if (path.empty()) return;
  const auto state = schema_file_state(context, Replay::kIfChanged);
  const auto written = state ? schema::write_schema_file(state->file, state->current) : std::unexpected(state.error());
  if (!written) {
    context.reporter.warn(path + " was not updated: " + sanitize_line(written.error().message));
  } else if (*written) {
    context.reporter.info("updated " + path);
  }
}

Result<std::optional<CheckProblem>> check_schema_file(const Context& context) {
  const std::string path = sanitize_line(context.config.schema_file);
  const auto state = SYZYGY_TRY(schema_file_state(context, Replay::kAlways));
  const std::string& text = state.file.text;
  if (text == state.current) return std::nullopt;
  const auto first_change = std::ranges::mismatch(text, state.current).in1;
  const auto line = static_cast<std::size_t>(1 + std::count(text.begin(), first_change, '\n'));
  return CheckProblem{
      "SCHEMA_FILE_OUTDATED",
      {.file = path,
       .place = migration::Place{line, 1},
       .problem =
           text.empty() ? "the schema file is missing or empty" : "the schema file is not what the migrations build",
       .fixes = {{migration::Fix::Kind::kCommand, "update it, and commit the result", write_command(context.config)}}}};
}

}  // namespace syzygy::workflow
