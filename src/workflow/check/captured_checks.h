// captured_checks.h - what `syzygy check` reports about the files of `syzygy capture`. Needs no database.
#pragma once

#include "capture/source_binding.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// In both, `listing` is the directory as it will be after the merge.

// Whether the branch adds to the history of the application's own migration tool.
bool extends_tool_history(const Config& config, const BranchFiles& branch, const migration::Listing& listing);

// Adds a problem for each file whose source has changed.
void add_outdated_captures(const Config& config, const BranchFiles& branch, const migration::Listing& listing,
                           std::vector<CheckProblem>& problems);

// For the advice about a file that the branch adds.
capture::Merged unmerged(const Config& config);

}  // namespace syzygy::workflow
