// steps_checks.h - what `check` and `migrate` require of a project's steps files (migration/source/steps.h),
// and the severities with which they are linted.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "migration/rules/linter.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// Whether the branch adds, changes or removes the steps file of this migration.
bool changes_steps(const Config& config, const BranchFiles& branch, const migration::Migration& migration);

// For `check`: steps files that were edited, that have no migration, or that the project has not declared.
std::vector<Error> faults_of_steps_files(const Config& config, const BranchFiles& branch,
                                         const migration::Listing& listing,
                                         const std::vector<migration::Migration>& migrations);

// An error for each pending migration that needs a steps file and has none; none without `steps_files = true`.
std::vector<Error> missing_steps_files(const Config& config, const std::vector<migration::Migration>& migrations,
                                       const std::vector<bool>& pending);

// The severities of syzygy.toml and of `flags` (RULE=LEVEL), which win. Errors: RULE_UNKNOWN, SEVERITY_UNKNOWN.
Result<std::map<std::string, migration::Severity>> chosen_severities(const Config& config,
                                                                     const std::vector<std::string>& flags);

}  // namespace syzygy::workflow
