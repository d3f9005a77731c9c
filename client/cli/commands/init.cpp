// syzygy init: finds a project's migrations and their format, and writes syzygy.toml, and for Rails an initializer.
#include <boost/json.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "base/escaping.h"
#include "base/join.h"
#include "base/shell.h"
#include "capture/presets.h"
#include "capture/rails.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "migration/source/detect.h"
#include "migration/source/java/locations.h"
#include "migration/source/orm_facts.h"
#include "migration/source/project_orm.h"
#include "workflow/project.h"

namespace syzygy::cli {
namespace {

constexpr const char* kConfigurationFile = "syzygy.toml";
constexpr const char* kAttributesFile = ".gitattributes";

constexpr const char* kCapturedDirectory = "sql-migrations";

// A JSON string without control characters, or a list of them, is also TOML.
std::string toml_line(const std::string& key, const boost::json::value& value) {
  return key + " = " + boost::json::serialize(value) + "\n";
}

// It names no database and does not set `local`, because pipelines read the same file.
std::string configuration_text(const migration::DetectedProject& project, const std::vector<std::string>& exclude,
                               const Settings& settings) {
  return "# Each key is a flag of syzygy. On a development machine, set DATABASE_URL and run: syzygy migrate "
         "--local\n" +
         toml_line("dir", project.directory.c_str()) + toml_line("format", project.format.c_str()) +
         (exclude.empty() ? "" : toml_line("exclude", boost::json::value_from(exclude))) +
         (settings.dialect
              ? toml_line("dialect", settings.dialect == migration::Dialect::kSqlite ? "sqlite" : "postgresql")
              : "") +
         "# split leaves each migration as it is, and writes a file of steps beside it.\n" +
         toml_line("steps_files", true);
}

// Makes GitHub and GitLab show the steps files as generated. False if the attributes were not changed.
bool mark_steps_as_generated() {
  std::ifstream in(kAttributesFile, std::ios::binary);
  const std::string old{std::istreambuf_iterator<char>(in), {}};
  if (old.contains("*.steps ")) return false;
  std::ofstream out(kAttributesFile, std::ios::binary | std::ios::app);
  out << (old.empty() || old.ends_with('\n') ? "" : "\n")
      << "*.steps linguist-generated gitlab-generated linguist-language=SQL\n";
  return out.flush().good();
}

std::string capture_section(const capture::Preset& preset) {
  const capture::Tool& tool = preset.tool;
  return "\n# How syzygy runs " + preset.name + ", which must connect to DATABASE_URL.\n[capture]\n" +
         toml_line("status", tool.status.c_str()) + toml_line("run", tool.run.c_str()) +
         toml_line("run_to", tool.run_to.c_str()) +
         toml_line("history", (to_string(tool.history) + "." + tool.history.id_column).c_str()) +
         (tool.ignore.empty() ? "" : toml_line("ignore", boost::json::value_from(tool.ignore)));
}

// The project's tool runs code, unless a directory of SQL migrations or a flag says otherwise.
std::optional<capture::Preset> preset_for(const Settings& settings, const Result<migration::DetectedProject>& found) {
  if (!settings.format.empty() || dialect_of(settings) != migration::Dialect::kPostgres) return std::nullopt;
  if (found ? !found->evidence.empty() : !settings.dir.empty()) return std::nullopt;
  return capture::detect_preset(".");
}

// Nullopt unless the project sets Flyway's locations.
Result<std::optional<migration::java::Layout>> flyway_layout(const Settings& settings) {
  if (!settings.format.empty() && settings.format != migration::kFlyway.name) return std::nullopt;
  return migration::java::layout_of_project(settings.dir, dialect_of(settings));
}

// Returns 0, or the errno. Never replaces a file, and leaves none behind on failure.
int create_new_file(const char* path, const std::string& text) {
  std::FILE* file = std::fopen(path, "wx");
  if (file == nullptr) return errno;
  int error = std::fputs(text.c_str(), file) < 0 ? errno : 0;
  if (std::fclose(file) != 0 && error == 0) error = errno;
  if (error != 0) std::remove(path);
  return error;
}

bool lacks_initializer(const capture::Tool& tool) { return capture::is_rails(tool) && !capture::has_initializer(tool); }

// Returns the line that reports it.
Attempt<std::string> write_initializer(const capture::Tool& tool) {
  const std::filesystem::path path = tool.root / capture::kInitializerFile;
  const std::string name = capture::kInitializerFile;
  std::error_code ignored;  // creating the file reports it
  std::filesystem::create_directories(path.parent_path(), ignored);
  if (const int failed = create_new_file(path.c_str(), std::string(capture::kInitializer))) {
    return exit_with(kExitUsage, "cannot write " + name + ": " + std::strerror(failed) +
                                     "; check its directory's permissions, and rerun this command");
  }
  return "wrote " + name + ", which needs Rails 7 or later. In production, Rails then sees only the columns in " +
         capture::kColumnListFile + "\n";
}

Exit complete_rails_project(const Settings& settings) {
  const std::string wrote = SYZYGY_TRY(write_initializer(settings.tool));
  print_result(settings, {{"file", capture::kInitializerFile}},
               wrote +
                   "next: check production with syzygy drift --database URL, and run syzygy capture. Ship both files "
                   "one release ahead of the next rename, fill or type change");
  return kExitOk;
}

}  // namespace

Exit run_command(const Context& context, const InitArgs&) {
  const Settings& s = context.settings;
  std::error_code error;
  if (std::filesystem::exists(kConfigurationFile, error)) {
    if (lacks_initializer(s.tool)) return complete_rails_project(s);
    return exit_with(kExitUsage, "syzygy.toml already exists and was not changed; edit it, or remove it first");
  }
  const auto layout = SYZYGY_TRY(workflow::or_exit(kExitUsage, flyway_layout(s)));
  const std::vector<std::string> exclude = layout ? layout->exclude : std::vector<std::string>{};
  auto project = layout ? migration::DetectedProject{layout->directory, "flyway", layout->evidence.string()}
                        : migration::detect_project(".", s.dir, source_options(s));
  const std::optional<capture::Preset> preset = preset_for(s, project);
  if (preset)
    project = migration::DetectedProject{s.dir.empty() ? kCapturedDirectory : s.dir, "plain", preset->evidence};
  if (!project && project.error().reason == "MIGRATIONS_WHICH") {
    return exit_with(kExitUsage, project.error().message + "\nName the directory, for example: syzygy init --dir " +
                                     for_shell(sanitize_line(project.error().metadata.at("path"))));
  }
  if (!project) return exit_with(kExitPlan, project.error());
  const std::string directory = project->directory.string();
  if (sanitize_line(directory) != directory) {
    return exit_with(kExitUsage,
                     "the path " + directory + " has control characters or is not UTF-8; pass another with --dir");
  }
  std::filesystem::create_directories(project->directory, error);
  if (error) {
    return exit_with(kExitUsage,
                     "cannot create " + directory + ": " + error.message() + "; check --dir and its permissions");
  }
  if (const int failed = create_new_file(
          kConfigurationFile, configuration_text(*project, exclude, s) + (preset ? capture_section(*preset) : ""))) {
    return exit_with(kExitUsage, std::string("cannot write syzygy.toml: ") + std::strerror(failed) +
                                     "; run this command in a directory that this user can write to");
  }
  const char* attributes = mark_steps_as_generated() ? "\n.gitattributes marks *.steps as generated" : "";
  std::string notes(facts_of(migration::orm_of_project(project->directory)).required_setting);
  if (!notes.empty()) notes += "\n";
  if (!exclude.empty())
    notes += "excluded, because Flyway's locations leave them out: " + sanitize_line(join_text(exclude, ", ")) + "\n";
  if (const std::string found = preset ? "" : capture::evidence_of_alembic("."); !found.empty()) {
    notes += sanitize_line(found) +
             " shows that the project uses Alembic, whose migrations these settings leave out. To include them, add a "
             "[capture] section to syzygy.toml; see docs/capture.md\n";
  }
  if (preset && lacks_initializer(preset->tool)) notes += SYZYGY_TRY(write_initializer(preset->tool));
  const std::string evidence = sanitize_line(project->evidence);
  const std::string next =
      preset ? "syzygy capture, which records " + preset->name +
                   "'s migrations there as SQL; in an existing project, begin with syzygy capture --baseline DUMP"
      : std::filesystem::is_empty(project->directory, error)
          ? "syzygy new NAME, then set DATABASE_URL and run syzygy migrate --local"
          : "for a database that has these migrations, syzygy history adopt --database URL; for "
            "a new one, set DATABASE_URL and run syzygy migrate --local";
  print_result(
      s, {{"file", kConfigurationFile}, {"dir", directory}, {"format", project->format}, {"evidence", evidence}},
      "wrote syzygy.toml: dir " + directory + ", format " + project->format +
          (evidence.empty() ? "" : " (detected from " + evidence + ")") + attributes + "\n" + notes + "next: " + next);
  return kExitOk;
}

}  // namespace syzygy::cli
