#include "workflow/check/replay_setup.h"

#include <array>
#include <fstream>
#include <utility>

#include "base/escaping.h"
#include "base/text_decoding.h"
#include "history/new_table.h"
#include "migration/source/formats.h"
#include "verify/steps.h"
#include "workflow/project.h"

namespace syzygy::workflow {

// Reads to the end instead of asking for the size, so that the dump can come from a pipe.
Result<migration::PlannedStep> read_sql_file(const std::string& flag, const std::string& path) {
  const auto unreadable = [&](const std::string& why) {
    return failure(ErrorCode::kInvalidArgument, "SCHEMA_UNREADABLE",
                   flag + " " + sanitize_line(path) + " " + why +
                       ". Pass a file of SQL, such as the plain output of pg_dump --schema-only");
  };
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  std::array<char, 1 << 16> chunk{};
  while (file && bytes.size() <= migration::kMigrationFileBytesMax) {
    file.read(chunk.data(), chunk.size());
    bytes.append(chunk.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (bytes.size() > migration::kMigrationFileBytesMax) return unreadable("exceeds the limit of 256 MiB");
  if (!file.eof()) return unreadable("cannot be read");
  auto text = decode_text(bytes);
  if (!text) return unreadable("is not a text file");
  return verify::read_dump(std::move(*text), path);
}

Result<ProjectFiles> read_project(const Context& context) {
  auto files = SYZYGY_TRY(read_project_directory(context));
  if (context.config.setup_file.empty()) return files;
  files.setup = SYZYGY_TRY(read_sql_file("--setup-file", context.config.setup_file));
  return files;
}

schema::ReplayOptions replay_options(const Context& context, const ProjectFiles& files) {
  schema::ReplayOptions options;
  options.dialect = dialect_of(context.config);
  options.scratch.url = context.config.scratch;
  options.scratch.schemas = files.project.schemas;
  options.scratch.quit = context.quit;
  options.scratch.warn = [&reporter = context.reporter](const std::string& line) {
    reporter.warn(sanitize_line(line));
  };
  options.setup = files.setup;
  options.tool_table = history::new_table_for(files.project, files.directory, options.dialect, false);
  return options;
}

migration::PlanRequest replay_request(const Context& context) {
  migration::PlanRequest request = plan_request(context.config);
  request.quit = context.quit;
  return request;
}

}  // namespace syzygy::workflow
