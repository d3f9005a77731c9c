// project.h - reads the migrations directory that the settings name, and says how to plan it. It never connects.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"
#include "migration/plan/tool_steps.h"
#include "migration/source/project.h"
#include "migration/source/source.h"
#include "workflow/context.h"

namespace syzygy::workflow {

struct ProjectFiles {
  std::vector<migration::Migration> directory;
  migration::Project project;
  std::optional<migration::PlannedStep> setup = std::nullopt;  // --setup-file
};

migration::Dialect dialect_of(const std::string& database_url);
// From --dialect, else from --database, else PostgreSQL.
migration::Dialect dialect_of(const Config& config);
migration::PlanRequest plan_request(const Config& config);
migration::ToolStepRules tool_step_rules(const Config& config);
// Options for reading the directory. `notes` receives a line for each skipped file.
migration::SourceOptions source_options(const Config& config, std::vector<std::string>* notes = nullptr);
// read_directory() with those options. It reports the notes.
Result<std::vector<migration::Migration>> read_migrations(const Context& context);
// The same, with the settings of its tool. It leaves `setup` empty.
Result<ProjectFiles> read_project_directory(const Context& context);

}  // namespace syzygy::workflow
