// branch_replay.h - runs a branch's migrations in a temporary database, to find steps that the server rejects.
//
// The merged migrations run first, and then the branch's in the order of a release. If a step fails, its migration runs
// again as written, which shows whether the steps are at fault. A signal must not end the process meanwhile.
#pragma once

#include <optional>

#include "base/result.h"
#include "workflow/check/branch_check.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// The problem STEPS_FAIL, if a step of the branch fails although its migration runs as written, or STEPS_GAP, if
// the catalog lacks a protection between two steps. `report` has the order of the release.
// Every other failure is an error: those of read_project(), make_plan() and schema::Replay.
Result<std::optional<CheckProblem>> replay_branch(const Context& context, const CheckReport& report);

}  // namespace syzygy::workflow
