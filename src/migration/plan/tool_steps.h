// tool_steps.h - what a project must have declared before a plan with a tool step may run. Pure.
#pragma once

#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"

namespace syzygy::migration {

struct ToolStepRules {
  bool has_commands = false;           // that run one migration through the tool
  bool may_migrate_at_startup = true;  // the application may run the tool when it starts
};

// Errors (kFailedPrecondition, metadata "id", "file"): TOOL_STEP_NO_COMMAND; TOOL_STEP_DEFERRED, if a pre-deploy plan
// leaves a tool step pending, because only the tool itself can record one.
Result<void> check_tool_steps(const MigrationPlan& plan, const std::vector<Migration>& directory,
                              const ToolStepRules& rules);

}  // namespace syzygy::migration
