// hold_check.h - whether a branch can deploy while the post-deploy steps of the previous release are still pending.
//
// The files do not say which steps those are, so it assumes those of the most recent merged migrations. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"
#include "migration/rules/verdict/verdict.h"

namespace syzygy::workflow {

// A release rarely has more migrations, and older ones have usually finished.
inline constexpr std::size_t kRecentMigrationsMax = 20;

// A note that says what the branch would have to wait for; empty if nothing. `on_branch` has an entry for each
// migration. Errors: RENAME_OVERTAKES, if only a wrong -- syzygy:depends keeps it from waiting.
// REQUIRES: `request` is for an author's pre-deploy plan, and succeeds if all merged migrations are applied.
Result<std::string> wait_during_hold(const std::vector<migration::Migration>& migrations,
                                     const std::vector<bool>& on_branch, migration::PlanRequest request,
                                     const migration::VerdictOptions& options);

}  // namespace syzygy::workflow
