#include "client/cli/run/steps_checks.h"

#include <filesystem>
#include <utility>

#include "base/escaping.h"
#include "client/cli/lint/findings.h"
#include "client/cli/run/migrations.h"
#include "migration/rewrite/missing_steps.h"
#include "migration/source/steps.h"

namespace syzygy::cli {
namespace {

Error steps_fault(std::string reason, const std::string& path, const std::string& what) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), shown(path) + ": " + what, {{"file", path}})
      .error();
}

}  // namespace

bool changes_steps(const Settings& settings, const BranchFiles& branch, const migration::Migration& migration) {
  const std::string source =
      std::filesystem::path(migration::original_of(migration).up.path).lexically_relative(settings.dir).string();
  const auto is_changed = [&](bool hidden) {
    const std::string name = migration::steps_file_name(source, hidden);
    return branch.added.contains(name) || branch.changed.contains(name) || branch.removed.contains(name);
  };
  return is_changed(false) || is_changed(true);
}

std::vector<Error> faults_of_steps_files(const Settings& settings, const BranchFiles& branch,
                                         const migration::Listing& listing,
                                         const std::vector<migration::Migration>& migrations) {
  std::vector<Error> faults;
  for (migration::OrphanedSteps& orphan : migration::orphaned_steps(listing, source_options(settings), migrations))
    faults.push_back(std::move(orphan.error));
  for (const migration::Migration& migration : migrations) {
    if (migration.step != 1 || !changes_steps(settings, branch, migration)) continue;
    const migration::StepsFile& file = *migration.steps_file;
    if (file.edited && !file.refusal) {
      faults.push_back(steps_fault("STEPS_EDITED", file.path, "it was edited by hand. " + edit_advice(file)));
    } else if (!settings.steps_files) {
      faults.push_back(steps_fault("STEPS_UNDECLARED", file.path,
                                   "an earlier version of syzygy would ignore this file, and run the migration as it "
                                   "is. Add to the top of syzygy.toml: steps_files = true"));
    }
  }
  return faults;
}

std::vector<Error> missing_steps_files(const Settings& settings, const std::vector<migration::Migration>& migrations,
                                       const std::vector<bool>& pending) {
  if (!settings.steps_files) return {};
  migration::LintOptions options;
  options.dialect = dialect_of(settings);
  options.stages = settings.stages;
  if (auto severities = chosen_severities(settings, {})) options.severities = std::move(*severities);
  return migration::missing_steps(migrations, pending, options);
}

}  // namespace syzygy::cli
