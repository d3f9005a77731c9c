// syzygy init: finds a project's migrations and their format, and writes syzygy.toml.
#include <boost/json.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "base/escaping.h"
#include "base/shell.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/result.h"
#include "client/cli/run/migrations.h"
#include "migration/source/detect.h"

namespace syzygy::cli {
namespace {

constexpr const char* kConfigurationFile = "syzygy.toml";

// It names no database and does not set `local`, because pipelines read the same file.
std::string configuration_text(const migration::DetectedProject& project, const Settings& settings) {
  // A JSON string without control characters is also a TOML string.
  const auto line = [](const std::string& key, const std::string& value) {
    return key + " = " + boost::json::serialize(boost::json::value(value)) + "\n";
  };
  return "# Each key is a flag of syzygy. On a development machine, set DATABASE_URL and run: syzygy migrate "
         "--local\n" +
         line("dir", project.directory.string()) + line("format", project.format) +
         (settings.dialect.empty() ? "" : line("dialect", settings.dialect));
}

// Returns 0, or the errno. Never replaces a file, and leaves none behind on failure.
int create_configuration(const std::string& text) {
  std::FILE* file = std::fopen(kConfigurationFile, "wx");
  if (file == nullptr) return errno;
  int error = std::fputs(text.c_str(), file) < 0 ? errno : 0;
  if (std::fclose(file) != 0 && error == 0) error = errno;
  if (error != 0) std::remove(kConfigurationFile);
  return error;
}

}  // namespace

int run_command(const Context& context, const InitArgs&) {
  const Settings& s = context.settings;
  std::error_code error;
  if (std::filesystem::exists(kConfigurationFile, error)) {
    return fail(context, kExitUsage, "syzygy.toml already exists and was not changed; edit it, or remove it first");
  }
  const auto project = migration::detect_project(".", s.dir, source_options(s));
  if (!project && project.error().reason == "MIGRATIONS_WHICH") {
    return fail(context, kExitUsage,
                project.error().message + "\nName the directory, for example: syzygy init --dir " +
                    for_shell(shown(project.error().metadata.at("path"))));
  }
  if (!project) return fail(context, kExitPlan, project.error());
  const std::string directory = project->directory.string();
  if (shown(directory) != directory) {
    return fail(context, kExitUsage,
                "the path " + directory + " has control characters or is not UTF-8; pass another with --dir");
  }
  std::filesystem::create_directories(project->directory, error);
  if (error) {
    return fail(context, kExitUsage,
                "cannot create " + directory + ": " + error.message() + "; check --dir and its permissions");
  }
  if (const int failed = create_configuration(configuration_text(*project, s))) {
    return fail(context, kExitUsage,
                std::string("cannot write syzygy.toml: ") + std::strerror(failed) +
                    "; run this command in a directory that this user can write to");
  }
  const std::string evidence = shown(project->evidence);
  const std::string next = std::filesystem::is_empty(project->directory, error)
                               ? "syzygy new NAME, then set DATABASE_URL and run syzygy migrate --local"
                               : "for a database that has these migrations, syzygy history adopt --database URL; for "
                                 "a new one, set DATABASE_URL and run syzygy migrate --local";
  print_result(s,
               {{"file", kConfigurationFile}, {"dir", directory}, {"format", project->format}, {"evidence", evidence}},
               "wrote syzygy.toml: dir " + directory + ", format " + project->format +
                   (evidence.empty() ? "" : " (detected from " + evidence + ")") + "\nnext: " + next);
  return kExitOk;
}

}  // namespace syzygy::cli
