// guards.h - what `migrate` refuses with tenants, before it changes anything. plan_exit_code() maps the errors.
#pragma once

#include "base/result.h"
#include "workflow/context.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

// Error LEAD_WITHOUT_HISTORY: a tenant was migrated before this lead, whose first deployment would apply that tenant's
// pending drops without the release gate. `target` and `seen` are the lead's. After that deployment, it reads nothing.
Result<void> check_lead_history(const Context& lead, const TenantList& list, applier::Target& target,
                                const history::Snapshot& seen);

// Error SHARED_OBJECT: a step would reach the objects of another schema, or skip a tenant. Otherwise `migrations`
// checks each step again while it applies it. `context` and `migrations` are those of the lead or of one tenant. It
// does nothing for an empty plan, or for shards whose schema is called like the lead's.
Result<void> confine_plan(const Context& context, const TenantList& list, Migrations& migrations,
                          const migration::MigrationPlan& plan);
// For `abandon`: only the checks of each step.
Result<void> confine_undo(const Context& context, const TenantList& list, Migrations& migrations);

}  // namespace syzygy::workflow
