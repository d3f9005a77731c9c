// tenant_copies.h - finds and expires the tenants' copies of dropped data. Nothing here fails a run of `migrate`.
//
// A copy is not in its tenant's schema, so it outlives a tenant that is deleted. Such an unlisted tenant is recognised
// by its fence, which has the lead's target. That tells it from another application in the same database.
#pragma once

#include <functional>
#include <vector>

#include "migration/plan/plan.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

// As list_tenants(), and also the unlisted tenants that have copies. Those serve only to list and remove their copies.
Result<TenantList> list_with_owners_of_copies(const Context& lead);

// Also covers the unlisted tenants. `may_remove` is asked before each tenant that has an expired copy.
void expire_tenant_copies(const Context& lead, const TenantList& list, const std::function<bool()>& may_remove);

// After a revert, names the commands that restore the values in the lead and in every tenant, including those that an
// earlier run has reverted. `applied` is what they all have now.
void offer_tenant_restores(const Context& lead, const TenantList& list,
                           const std::vector<migration::AppliedStep>& applied);

}  // namespace syzygy::workflow
