// tool_order.h - when a pre-deploy tool step may run before an earlier post-deploy step of SQL. Pure.
//
// Footprints cannot decide that, because the SQL of a program shows only a part of what it uses. The applier records
// the passed migrations ahead, so that the tool does not run them. Nothing passes a tool step: its tool would skip it.
#pragma once

#include <string>

#include "migration/plan/planned_steps.h"

namespace syzygy::migration::planning {

// Why the tool step needs -- syzygy:depends to pass that step: "0030 changes rows". Empty if it does not.
std::string doubt_about_passing(const Read& tool_step, const StepId& deferred_id, const Read& deferred);

// How a tool step ties its release to the previous or the next one, for `check`. Empty if it does not.
std::string order_between_releases(const PlanRequest& request, const Migration& migration, Stage stage);

}  // namespace syzygy::migration::planning
