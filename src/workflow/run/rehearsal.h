// rehearsal.h - `migrate --rehearse`: applies a release to a copy of its database, and measures each step.
//
// A copy may be a physical clone, which nothing else tells from its original, so its user marks it with the schema
// syzygy_rehearsal. Each stage is a direct run (direct.h) that is planned and judged as in a pipeline. No daemon is
// contacted.
#pragma once

#include "applier/target.h"
#include "workflow/context.h"
#include "workflow/failure.h"
#include "workflow/outcome.h"

namespace syzygy::workflow {

// Runs both stages, unless the configuration names one or reverts. Fails, without a change, if the mark is missing.
// REQUIRES: Config::rehearse.
Attempt<Ended> run_rehearsal(const Context& context);

// For a run that reports to a daemon, which would take the copy's history for that of its original.
Attempt<void> refuse_rehearsal_copy(applier::Target& target);

}  // namespace syzygy::workflow
