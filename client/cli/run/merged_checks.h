// merged_checks.h - what `syzygy check` says of a branch that changes or removes merged migrations.
//
// Git cannot tell where a merged migration is applied. So the branch must state that it withdraws or corrects one
// (migration/source/amendment.h), and `migrate` verifies that in each database.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/config/settings.h"
#include "client/cli/lint/git.h"
#include "client/cli/output/check_report.h"
#include "migration/source/formats.h"

namespace syzygy::cli {

// `listing` is the work tree's. Errors: those of git.h.
Result<std::vector<CheckProblem>> check_merged(const Settings& settings, const std::string& base,
                                               const BranchFiles& files, const migration::Listing& listing);

}  // namespace syzygy::cli
