// captured_checks.h - what `syzygy check` reports about the files of `syzygy capture`. Needs no database.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "capture/source_binding.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// `listing` is the directory as it will be after the merge.

// Whether the branch adds to the history of the application's own migration tool, which may then refuse to run in the
// previous release.
bool extends_tool_history(const Config& config, const BranchFiles& branch, const migration::Listing& listing);

// Adds a problem for each file whose source has changed.
void add_outdated_captures(const Config& config, const BranchFiles& branch, const migration::Listing& listing,
                           std::vector<CheckProblem>& problems);

// The tool's migrations that the branch adds or changes, and that have no file. None if git cannot tell.
std::vector<capture::SourceFile> uncaptured_on_branch(const Config& config, const std::string& base,
                                                      const migration::Listing& listing);
// Adds a problem for each of them.
void add_uncaptured(const Config& config, const std::string& base, const migration::Listing& listing,
                    std::vector<CheckProblem>& problems);

// For VerdictOptions::program_words.
std::map<std::string, std::set<std::string>> words_of_programs(const Config& config,
                                                               const std::vector<migration::Migration>& migrations);

// For the advice about a file that the branch adds.
capture::Merged unmerged(const Config& config);

}  // namespace syzygy::workflow
