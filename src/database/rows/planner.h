// planner.h - follows the pending statements, and finds what each demands of the rows that exist today.
#pragma once

#include <span>
#include <vector>

#include "migration/plan/plan.h"
#include "rows/row_check.h"
#include "rows/tables.h"

namespace syzygy::rows {

// Each result has either a query, or the reason why its outcome is unknown. A table that a pending statement creates
// needs none until another one writes to it.
std::vector<RowCheck> plan_row_checks(std::span<const migration::PlannedStep> pending, Tables& tables);

}  // namespace syzygy::rows
