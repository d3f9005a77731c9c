// guard_checks.h - `check --database`: whether the guards of the branch's steps pass in that database. Read-only.
#pragma once

#include <vector>

#include "migration/source/source.h"
#include "workflow/check/problem.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// GUARD_FAILS for each pending migration that the database has not begun, and whose steps would stop there. If the
// guards cannot run, as for a role that may read only the catalog, it warns. `migrations` are as read_listing() returns
// them, and `pending` has an element for each.
std::vector<CheckProblem> check_guards(const Context& context, const std::vector<migration::Migration>& migrations,
                                       const std::vector<bool>& pending);

}  // namespace syzygy::workflow
