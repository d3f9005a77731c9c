// tenant_copies.h - what `migrate` does about the tenants' copies of dropped data when it ends. It never fails the run.
#pragma once

#include <functional>
#include <vector>

#include "migration/plan/plan.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

// `may_remove` is asked before each tenant that has an expired copy.
void expire_tenant_copies(const Context& lead, const TenantList& list, const std::function<bool()>& may_remove);

// After a revert, names the commands that restore the values in the lead and in every tenant, including those that an
// earlier run has reverted. `applied` is what they all have now.
void offer_tenant_restores(const Context& lead, const TenantList& list,
                           const std::vector<migration::AppliedStep>& applied);

}  // namespace syzygy::workflow
