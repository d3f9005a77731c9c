// stale_steps.h - the steps files that a branch must write again, because their tables have changed.
//
// These are the branch's own files, and the merged ones behind a migration that it adds, corrects or withdraws. No
// other merged file is judged: it may be applied, and must then stay as it is.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// How many of the migrations directly before `migration`, an element of `written`, the branch adds.
std::size_t added_before(const BranchFiles& files, const migration::Listing& listing,
                         const std::vector<migration::Migration>& written, const migration::Migration& migration);

// The paths of their migrations. `written` are the migrations of `listing`, as written. Errors: those of git.h.
Result<std::set<std::string>> stale_on_branch(const Config& config, const std::string& base, const BranchFiles& files,
                                              const migration::Listing& listing,
                                              const std::vector<migration::Migration>& written);

// The same as problems, STEPS_STALE. `migrations` are as read_listing() returns them.
Result<std::vector<CheckProblem>> check_stale_steps(const Config& config, const std::string& base,
                                                    const BranchFiles& files, const migration::Listing& listing,
                                                    const std::vector<migration::Migration>& migrations);

}  // namespace syzygy::workflow
