// migrate.h - `syzygy migrate` with a daemon: takes part in rounds until the plan is applied. For a run without one,
// see direct.h.
#pragma once

#include "client/cpp/client.h"
#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

Ended run_coordinated(const Context& context, const MigrateOptions& args, const std::shared_ptr<Client>& client,
                      Migrations& migrations);

}  // namespace syzygy::workflow
