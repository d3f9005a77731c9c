#include "workflow/project.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <utility>

#include "address/address.h"
#include "base/join.h"
#include "capture/presets.h"
#include "migration/source/files.h"
#include "migration/source/formats.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// Files that match `exclude` are ignored by every command. They are listed, because they will never be applied.
void leave_out(const Config& config, migration::SourceOptions& options) {
  namespace fs = std::filesystem;
  if (config.left_out.empty()) return;
  std::error_code error;
  std::string named;
  for (fs::recursive_directory_iterator at(config.dir, fs::directory_options::skip_permission_denied, error), end;
       !error && at != end; at.increment(error)) {
    const std::string path = at->path().string();
    const auto names_it = [&](const std::string& pattern) {
      // "dev/*" means a folder of the directory, even in a checkout below /home/dev.
      const bool names_all = migration::names_file(pattern, (fs::path(config.dir) / "").string());
      return migration::names_file(pattern, names_all ? at->path().lexically_relative(config.dir).string() : path);
    };
    if (std::ranges::none_of(config.left_out, names_it)) continue;
    if (options.leave_out.insert(path).second) append_item(named, ", ", at->path().filename().string());
  }
  if (options.notes != nullptr && !named.empty()) {
    options.notes->push_back("excluded by syzygy.toml: " + named);
  }
}

}  // namespace

migration::Dialect dialect_of(const std::string& database_url) {
  return address::kind_of(database_url) == address::Kind::kSqlite ? migration::Dialect::kSqlite
                                                                  : migration::Dialect::kPostgres;
}

migration::Dialect dialect_of(const Config& config) {
  return config.dialect ? *config.dialect : dialect_of(config.database);
}

migration::PlanRequest plan_request(const Config& config) {
  migration::PlanRequest request;
  request.target = TargetName{config.target.empty() ? "unnamed" : config.target};
  request.dialect = dialect_of(config);
  request.stage = config.pre_deploy    ? PlanStage::kPreDeploy
                  : config.post_deploy ? PlanStage::kPostDeploy
                                       : PlanStage::kAll;
  if (!config.to.empty()) request.to = StepId{config.to};
  if (!config.revert_to.empty()) request.revert_to = StepId{config.revert_to};
  request.allow_out_of_order = config.allow_out_of_order;
  request.stages = config.stages;
  request.command_flags = command_flags(config);
  request.tool_runs_one_migration = capture::runs_one_migration(config.tool);
  return request;
}

migration::ToolStepRules tool_step_rules(const Config& config) {
  // No old release runs against a development database.
  return {!config.tool.status.empty() && !config.tool.run_to.empty(),
          config.migrates_at_startup.value_or(true) && !config.local};
}

migration::SourceOptions source_options(const Config& config, std::vector<std::string>* notes) {
  migration::SourceOptions options;
  options.dialect = dialect_of(config);
  options.format = config.format;
  options.notes = notes;
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    if (const char* equals = std::strchr(*variable, '='))
      options.environment.emplace(std::string(*variable, static_cast<std::size_t>(equals - *variable)), equals + 1);
  }
  leave_out(config, options);
  for (const auto& [name, value] : config.url_placeholders) options.placeholders[name] = value;
  for (const std::string& placeholder : config.placeholders) {
    const auto equals = placeholder.find('=');
    options.placeholders[placeholder.substr(0, equals)] =
        equals == std::string::npos ? std::string() : placeholder.substr(equals + 1);
  }
  return options;
}

Result<std::vector<migration::Migration>> read_migrations(const Context& context) {
  std::vector<std::string> notes;
  auto directory = migration::read_directory(context.config.dir, source_options(context.config, &notes));
  for (const std::string& note : notes) context.reporter.info(note);
  return directory;
}

Result<ProjectFiles> read_project_directory(const Context& context) {
  std::vector<std::string> notes;
  const migration::SourceOptions source = source_options(context.config, &notes);
  const auto listing = migration::list_directory(context.config.dir, source);
  auto directory = listing ? migration::read_listing(*listing, source) : std::unexpected(listing.error());
  for (const std::string& note : notes) context.reporter.info(note);
  if (!directory) return std::unexpected(directory.error());
  return ProjectFiles{std::move(*directory), migration::project_of(*listing, source)};
}

}  // namespace syzygy::workflow
