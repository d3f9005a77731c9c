// take_back.h - the direct runs (direct.h) that take a migration back: `syzygy abandon` and `syzygy redo`.
#pragma once

#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Whether a daemon coordinates --database. A run that is not local would mark a development database as coordinated.
Result<bool> is_coordinated(const Context& context);

// Takes back the applied steps of a half-finished migration.
Result<Ended> run_abandon(const Context& context, Migrations& migrations, const AbandonOptions& args);
// Reverts the last migration of a development database, and applies it again.
Result<Ended> run_redo(const Context& context, Migrations& migrations);

}  // namespace syzygy::workflow
