#include "client/cli/context.h"

#include "base/text.h"
#include "client/cli/output/result.h"

namespace syzygy::cli {

int conclude(const Context& context, const Exit& exit) {
  if (exit) return *exit;
  const auto& [code, error, is_silent] = exit.error();
  if (is_silent) return code;
  context.reporter.info(error.message);
  if (context.settings.output == "json") print_error_json(code, error);
  return code;
}

Attempt<void> require(const std::string& value, const std::string& flag, const std::string& example) {
  if (!value.empty()) return {};
  std::string variable = "SYZYGY_";
  std::string key;
  for (const char c : flag.substr(2)) {
    variable.push_back(c == '-' ? '_' : to_upper(c));
    key.push_back(c == '-' ? '_' : c);
  }
  return exit_with(kExitUsage, flag + " is required: pass " + flag + " " + example + ", set " + variable +
                                   ", or write " + key + " = \"" + example + "\" in syzygy.toml");
}

Attempt<void> require_directory(const Context& context) {
  if (!context.settings.dir.empty()) return {};
  return exit_with(kExitUsage, "--dir is required: pass --dir migrations, or run syzygy init to write syzygy.toml");
}

Attempt<void> require_project(const Context& context) {
  if (!context.settings.database.empty()) return require_directory(context);
  return exit_with(kExitUsage,
                   "--database is required: set DATABASE_URL, or pass --database postgresql://user@localhost/db or "
                   "--database sqlite:app.db");
}

}  // namespace syzygy::cli
