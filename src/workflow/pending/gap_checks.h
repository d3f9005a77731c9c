// gap_checks.h - what `check` and `migrate` say about steps that leave a table without a protection.
//
// `split` writes no such steps, but stored ones are never rewritten. So only a migration that the branch adds fails.
#pragma once

#include <span>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/schema/protections.h"
#include "workflow/check/git.h"
#include "workflow/check/problem.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// STEPS_GAP. REQUIRES: there is a gap.
CheckProblem gap_problem(const migration::StepsFile& file, std::span<const migration::Gap> gaps);
void warn_of_gaps(const Context& context, const migration::StepsFile& file, std::span<const migration::Gap> gaps);

// In these, `directory` is as read_listing() returns it. The first only warns about a migration that the branch
// corrects.
std::vector<CheckProblem> check_gaps(const Context& context, const BranchFiles& branch,
                                     const std::vector<migration::Migration>& directory);
// Only before a migration's first step. Once it has begun, finishing it is what closes the gap.
void warn_of_pending_gaps(const Context& context, const std::vector<migration::Migration>& directory,
                          const migration::MigrationPlan& plan);

}  // namespace syzygy::workflow
