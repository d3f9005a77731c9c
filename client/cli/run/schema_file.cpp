#include "client/cli/run/schema_file.h"

#include <algorithm>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/replay_setup.h"
#include "schema/schema_file.h"

namespace syzygy::cli {
namespace {

struct SchemaFileState {
  schema::SchemaFile file;
  std::string current;  // what it should contain
};

Result<SchemaFileState> schema_file_state(const Context& context) {
  auto file = schema::read_schema_file(context.settings.schema_file);
  if (!file) return std::unexpected(file.error());
  // The text must not depend on one database, as it would through Flyway's placeholders.
  Settings settings = context.settings;
  settings.dialect = dialect_of(settings) == migration::Dialect::kSqlite ? "sqlite" : "postgresql";
  settings.database.clear();
  auto current = schema_text({settings, context.reporter, context.stop, context.quit},
                             {file->major, file->major == 0 ? "" : shown(file->path)});
  if (!current) return std::unexpected(current.error());
  return SchemaFileState{std::move(*file), std::move(*current)};
}

std::string write_command(const Settings& settings) {
  return "syzygy schema --write --schema-file " + for_shell(shown(settings.schema_file)) +
         command_flags(settings).directory + (settings.dialect == "sqlite" ? " --dialect sqlite" : "");
}

}  // namespace

void refresh_schema_file(const Context& context) {
  const std::string path = shown(context.settings.schema_file);
  if (path.empty()) return;
  const auto state = schema_file_state(context);
  const auto written = state ? schema::write_schema_file(state->file, state->current) : std::unexpected(state.error());
  if (!written) {
    context.reporter.warn(path + " was not updated: " + shown(written.error().message));
  } else if (*written) {
    context.reporter.info("updated " + path);
  }
}

Result<std::optional<CheckProblem>> check_schema_file(const Context& context) {
  const std::string path = shown(context.settings.schema_file);
  if (path.empty()) return std::nullopt;
  const auto state = schema_file_state(context);
  if (!state) return std::unexpected(state.error());
  const std::string& text = state->file.text;
  if (text == state->current) return std::nullopt;
  const auto first_change = std::ranges::mismatch(text, state->current).in1;
  const std::string line = std::to_string(1 + std::count(text.begin(), first_change, '\n'));
  const std::string what = text.empty() ? ": the schema file is missing or empty"
                                        : ":" + line + ": the schema file is not what the migrations build";
  return CheckProblem{"SCHEMA_FILE_OUTDATED", path, line,
                      path + what + ". Update it, and commit the result: " + write_command(context.settings)};
}

}  // namespace syzygy::cli
