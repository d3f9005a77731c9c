// merged_checks.h - what `syzygy check` says of a branch that changes or removes merged migrations.
//
// Git cannot tell where a merged migration is applied. So the branch must state that it withdraws or corrects one
// (migration/source/amendment.h), and `migrate` verifies that in each database.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// `listing` is the work tree's. Errors: those of git.h.
Result<std::vector<CheckProblem>> check_merged(const Config& config, const std::string& base, const BranchFiles& files,
                                               const migration::Listing& listing);

}  // namespace syzygy::workflow
