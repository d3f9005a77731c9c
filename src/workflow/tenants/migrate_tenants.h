// migrate_tenants.h - `syzygy migrate` with the setting `tenants`, and a sign-up with --tenant.
#pragma once

#include "workflow/daemon/calls.h"
#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// `migrations` is the lead's. `connect` is called only if the daemon is needed, and may be called again.
Attempt<Ended> migrate_tenants(const Context& context, const MigrateOptions& args, const Connect& connect,
                               Migrations& migrations);

// For --dry-run: the lead's plan. It reports the tenants that a run would migrate besides, and writes nothing.
Attempt<CurrentPlan> preview_tenants(const Context& context, const MigrateOptions& args, Migrations& migrations);

// The Config with which --rehearse runs in the one tenant that --tenant names.
Attempt<Config> rehearsed_tenant(const Context& context);

}  // namespace syzygy::workflow
