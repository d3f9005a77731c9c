// half_finished.h - the ways out of a half-finished migration, for the commands that meet one.
#pragma once

#include "applier/target.h"
#include "migration/plan/abandon_plan.h"

namespace syzygy::workflow {

// The plan of `syzygy abandon`, from the undo that the target has recorded. Only the ID and the operator's flags need
// to be set in `abandonment`. Errors: STEP_UNFINISHED, and those of make_abandon_plan().
Result<migration::MigrationPlan> plan_abandonment(migration::Abandonment abandonment,
                                                  const std::vector<migration::Migration>& directory,
                                                  const history::Snapshot& snapshot, applier::Target& target,
                                                  const migration::PlanRequest& request);

// Completes an error about a half-finished migration (kHalfFinishedKey) with a command that would succeed: `abandon`,
// or else `history accept`. Returns any other error as it is. No release runs against a `local` database.
Error with_way_out(Error error, const std::vector<migration::Migration>& directory, const history::Snapshot& snapshot,
                   applier::Target& target, const migration::PlanRequest& request, bool local);

}  // namespace syzygy::workflow
