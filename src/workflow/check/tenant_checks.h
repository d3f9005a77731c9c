// tenant_checks.h - finds the migrations of a branch that would leave a tenant's schema, from the files alone.
#pragma once

#include <vector>

#include "migration/source/formats.h"
#include "workflow/check/problem.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// If the query for the tenants also names databases, each may have its own, so the findings are only warnings.
std::vector<CheckProblem> check_tenant_boundary(const Context& context, const migration::Listing& listing,
                                                const std::vector<migration::Migration>& migrations,
                                                const std::vector<bool>& pending);

}  // namespace syzygy::workflow
