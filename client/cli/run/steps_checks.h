// steps_checks.h - what `check` and `migrate` require of a project's steps files (migration/source/steps.h).
#pragma once

#include <string>
#include <vector>

#include "client/cli/commands/commands.h"
#include "client/cli/lint/git.h"
#include "migration/plan/plan.h"
#include "migration/source/formats.h"

namespace syzygy::cli {

// Whether the branch adds, changes or removes the steps file of this migration.
bool changes_steps(const Settings& settings, const BranchFiles& branch, const migration::Migration& migration);

// For `check`: steps files that were edited, that have no migration, or that the project has not declared.
std::vector<Error> faults_of_steps_files(const Settings& settings, const BranchFiles& branch,
                                         const migration::Listing& listing,
                                         const std::vector<migration::Migration>& migrations);

// An error for each pending migration that needs a steps file and has none; none without `steps_files = true`.
std::vector<Error> missing_steps_files(const Settings& settings, const std::vector<migration::Migration>& migrations,
                                       const std::vector<bool>& pending);

}  // namespace syzygy::cli
