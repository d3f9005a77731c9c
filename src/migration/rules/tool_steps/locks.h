// locks.h - reports the locks of a tool step as one problem, because `split` can shorten none of them. Pure.
#pragma once

#include <vector>

#include "migration/rules/linter/linter.h"

namespace syzygy::migration {

// Replaces the findings of each tool step that block a table with one of them. `lint` keeps all, for its baselines.
void merge_tool_locks(const std::vector<Migration>& migrations, LintReport& report);

}  // namespace syzygy::migration
