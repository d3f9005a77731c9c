// repeatable_checks.h - what `check` and `split` know of Flyway's repeatable migrations from the branch's base.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/source/formats.h"
#include "workflow/check/git.h"
#include "workflow/check/problem.h"
#include "workflow/config.h"

namespace syzygy::workflow {

inline constexpr const char* kRepeatableConflict = "REPEATABLE_CONFLICT";

// The texts that have run before the branch, including those of the files that it deletes. Errors: those of git.h.
Result<std::vector<migration::Migration>> repeatables_of_base(const Config& config, const std::string& base,
                                                              const BranchFiles& files,
                                                              const migration::Listing& listing);

// `earlier` is from repeatables_of_base().
std::vector<CheckProblem> check_repeatables(const Config& config, const std::vector<migration::Migration>& migrations,
                                            const std::vector<bool>& pending,
                                            const std::vector<migration::Migration>& earlier);

// As problem_of(), with other advice if a repeatable migration depends on a deferred one.
CheckProblem problem_of_plan(const Config& config, const std::vector<migration::Migration>& migrations,
                             const Error& refusal);

}  // namespace syzygy::workflow
