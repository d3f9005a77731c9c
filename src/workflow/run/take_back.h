// take_back.h - the direct runs (direct.h) that take a migration back: `syzygy abandon` and `syzygy redo`.
#pragma once

#include <functional>

#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Whether a daemon coordinates --database. A run that is not local would mark a development database as coordinated.
Result<bool> is_coordinated(const Context& context);

// Takes back the applied steps of a half-finished migration.
// `precondition` is checked with each plan, and so also under the fence.
Result<Ended> run_abandon(const Context& context, Migrations& migrations, const AbandonOptions& args,
                          const std::function<Result<void>()>& precondition = {});
// Reverts the last migration of a development database, and applies it again.
Result<Ended> run_redo(const Context& context, Migrations& migrations);

}  // namespace syzygy::workflow
