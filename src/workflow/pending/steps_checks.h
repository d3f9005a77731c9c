// steps_checks.h - what `check` and `migrate` require of a project's steps files (migration/source/steps.h),
// and the settings with which its migrations are judged.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "migration/plan/suggestion.h"
#include "migration/rules/verdict/verdict.h"
#include "migration/source/formats.h"
#include "migration/source/steps_file.h"
#include "migration/sql/generated/guard_text.h"
#include "workflow/check/git.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// Whether the branch adds, changes or removes the steps file of this migration.
bool changes_steps(const Config& config, const BranchFiles& branch, const migration::Migration& migration);

// For `check`: steps files that were edited, that have no migration, or that the project has not declared.
std::vector<Error> faults_of_steps_files(const Config& config, const BranchFiles& branch,
                                         const migration::Listing& listing,
                                         const std::vector<migration::Migration>& migrations);

// For the message of a step that has failed: a line that begins with a line break, if the step was written for other
// tables, and otherwise nothing. Two branches can each pass `check`, and then be merged.
std::string stale_steps_advice(migration::Dialect dialect, const std::vector<migration::Migration>& directory,
                               const StepId& failed);

// The commands that write the steps again for the database in which one of their guards has stopped them.
std::vector<migration::Fix> fixes_for_guard(const migration::StepsFile& file, migration::GuardCause cause,
                                            const migration::CommandFlags& flags);
// Like stale_steps_advice(): those commands, for a step that is_stopped_by_guard().
std::string guard_advice(const std::vector<migration::Migration>& directory, const StepId& failed,
                         migration::GuardCause cause, const migration::CommandFlags& flags);

// The project's settings for the verdict. With `steps_files = true`, it also objects to blocked tables.
migration::VerdictOptions verdict_options(const Config& config);

// judge_release(), and for a blocked table, whether a steps file is missing.
migration::ReleaseVerdict project_verdict(const std::vector<migration::Migration>& migrations,
                                          const std::vector<bool>& pending, const migration::VerdictOptions& options);

// The severities of syzygy.toml and of `flags` (RULE=LEVEL), which win. Errors: RULE_UNKNOWN, SEVERITY_UNKNOWN.
Result<std::map<std::string, migration::Severity>> chosen_severities(const Config& config,
                                                                     const std::vector<std::string>& flags);

}  // namespace syzygy::workflow
