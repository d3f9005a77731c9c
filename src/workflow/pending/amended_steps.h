// amended_steps.h - refuses a withdrawn or corrected migration whose earlier text is begun or queued in a database.
//
// The planner refuses one that is applied (migration/plan/applied_history.h).
#pragma once

#include <vector>

#include "applier/target.h"
#include "base/result.h"
#include "migration/plan/suggestion.h"
#include "migration/source/source.h"

namespace syzygy::workflow {

// Errors: STEP_AMENDED, with the repair; those of Target::audit().
Result<void> check_amended_not_begun(const std::vector<migration::Migration>& directory,
                                     const history::Snapshot& snapshot, applier::Target& target,
                                     const migration::CommandFlags& flags);

}  // namespace syzygy::workflow
