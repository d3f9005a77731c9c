// syzygy schema: prints the schema that the migrations build, or writes it to the schema file.
#include <cstdio>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "workflow/check/schema_file.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const SchemaArgs& args) {
  const std::string& path = context.settings.schema_file;
  SYZYGY_TRY(require_directory(context));
  if (args.write) SYZYGY_TRY(require(path, "--schema-file", "schema.txt"));
  const auto file =
      SYZYGY_TRY(from_replay(context, path.empty() ? schema::SchemaFile{} : schema::read_schema_file(path)));
  // What happens to be installed must not change the file's version.
  const bool keeps_version = args.write && context.settings.scratch.empty();
  const auto text = SYZYGY_TRY(from_replay(
      context, schema_text(context, file,
                           keeps_version ? workflow::FileVersion::kRequired : workflow::FileVersion::kPreferred)));
  if (!args.write) {
    std::fputs(text.c_str(), stdout);
    return kExitOk;
  }
  const auto written = SYZYGY_TRY(from_replay(context, schema::write_schema_file(file, text)));
  context.reporter.info(written ? "updated " + sanitize_line(path) : sanitize_line(path) + " is up to date");
  return kExitOk;
}

}  // namespace syzygy::cli
