// combined.h - answers for check, lint, split and plan that cover every tenant. They also work without tenants.
#pragma once

#include <vector>

#include "rows/outcome.h"
#include "workflow/database_access.h"

namespace syzygy::workflow {

// As DatabaseAccess::history().
Result<std::vector<migration::AppliedStep>> combined_history(const Context& context, DatabaseAccess::Applied where);

// A plan is the lead's, so this names the tenants that have other steps.
Result<void> warn_of_unlevel_tenants(const Context& context);

// One check for each constraint and outcome. Unless it is satisfied, its subject names the tenants, its rows are their
// sum, and its query is that of the first.
Result<std::vector<rows::RowCheck>> combined_row_checks(const Context& context, Duration time_limit);

}  // namespace syzygy::workflow
