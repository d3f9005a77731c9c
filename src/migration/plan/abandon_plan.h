// abandon_plan.h - plans taking back the applied steps of a half-finished migration. Pure.
//
// The plan is one down step with the migration's ID. Recording it marks all of the steps as reverted, so no
// interruption can leave the history between two states.
#pragma once

#include <map>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/source/order.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {

struct Abandonment {
  StepId id;  // of the migration
  // As the database recorded them with each step, because the steps file may have been written again since.
  std::map<StepId, Undo, IdOrder> undos;
  std::vector<StepId> begun;  // its steps that have run in part
  bool ignore_gate = false;   // no release that has the migration is running
  bool by_hand = false;       // an operator has undone the steps, however many were applied; only the history changes
  std::vector<StepId> building = {};  // those of `begun` that were interrupted, and may have completed their index
  bool lead_lacks_it = false;         // for a tenant, where no permitted release can then need its pre-deploy steps
};

// Errors: STEP_UNKNOWN, NOT_HALF_FINISHED, CANNOT_ABANDON (metadata "obstacle"), ABANDON_IN_USE.
// REQUIRES: match_history().
Result<MigrationPlan> make_abandon_plan(const std::vector<Migration>& migrations,
                                        const std::vector<AppliedStep>& applied, const Abandonment& abandonment,
                                        const PlanRequest& request);

}  // namespace syzygy::migration
