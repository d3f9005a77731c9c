// tool_order.h - when a pre-deploy migration may run before an earlier post-deploy one, if either is a tool step. Pure.
//
// Footprints alone cannot decide that, because the SQL of a program shows only a part of what it uses. For a tool step
// that passes SQL, the applier records the passed migrations ahead, so that the tool does not run them. A tool step
// that is passed leaves a gap in its tool's history, which only some tools can fill later.
#pragma once

#include <optional>
#include <string>

#include "migration/plan/planned_steps.h"

namespace syzygy::migration::planning {

// Why the tool step needs -- syzygy:depends to pass that step: "0030 changes rows". Empty if it does not.
std::string doubt_about_passing(const Read& tool_step, const StepId& deferred_id, const Read& deferred);

struct ToolStepObstacle {
  std::string why;                 // completes "because ..."
  std::string remedy;              // a sentence without its full stop
  bool lacks_declaration = false;  // so the author of the later migration can apply the remedy
};

// Why `later` cannot run while the tool step is pending. The caller still compares their footprints, or the declared
// dependencies. REQUIRES: both are elements of one directory, in this order.
std::optional<ToolStepObstacle> obstacle_to_passing(const PlanRequest& request, const Migration& tool_step,
                                                    const Migration& later);

// Whether the footprint of this tool step can conflict with an addition. That of a program which only changes rows in
// place cannot: it provides nothing, and works with further columns.
bool may_conflict_with_additions(const Read& tool_step);

// Its footprint with the recorded reads, which are all that shows the tables of a loop.
Footprint footprint_with_reads(const PlanRequest& request, const Migration& tool_step);

// How a tool step ties its release to the previous or the next one, for `check`. Empty if it does not.
std::string order_between_releases(const PlanRequest& request, const Migration& migration, Stage stage);

}  // namespace syzygy::migration::planning
