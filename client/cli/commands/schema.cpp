// syzygy schema: prints the schema that the migrations build, or writes it to the schema file.
#include <cstdio>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "workflow/check/schema_file.h"

namespace syzygy::cli {

int run_command(const Context& context, const SchemaArgs& args) {
  const std::string& path = context.settings.schema_file;
  if (const int code = require_directory(context)) return code;
  if (const int code = args.write ? require(context, path, "--schema-file", "schema.txt") : 0) return code;
  const auto file = path.empty() ? schema::SchemaFile{} : schema::read_schema_file(path);
  if (!file) return fail_replay(context, file.error());
  // What happens to be installed must not change the file's version.
  const bool keeps_version = args.write && context.settings.scratch.empty();
  const auto text =
      schema_text(context, *file, keeps_version ? workflow::FileVersion::kRequired : workflow::FileVersion::kPreferred);
  if (!text) return fail_replay(context, text.error());
  if (!args.write) {
    std::fputs(text->c_str(), stdout);
    return kExitOk;
  }
  const auto written = schema::write_schema_file(*file, *text);
  if (!written) return fail_replay(context, written.error());
  context.reporter.info(*written ? "updated " + shown(path) : shown(path) + " is up to date");
  return kExitOk;
}

}  // namespace syzygy::cli
