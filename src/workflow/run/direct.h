// direct.h - applies migrations without a daemon: `migrate --local` and `redo` on a development database, and `migrate
// --break-glass` in an emergency. Each stage of a rehearsal (rehearsal.h) is such a run too.
//
// All of them hold the fence and the step lock for the whole run. A local run (Config::local) refuses a database that
// a daemon coordinates, and has no release gate. A break-glass run is audited, and holds back post-deploy steps.
#pragma once

#include <functional>

#include "applier/applier.h"
#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Called twice: for a first look, and with the history that was read under the fence.
using DirectPlanner = std::function<Result<migration::MigrationPlan>(const history::Snapshot&)>;

// Fails if a local run may not begin; see refuse_coordinated() and record_splits().
Result<Ended> run_direct(const Context& context, Migrations& migrations, const MigrateOptions& args,
                         const DirectPlanner& planner);
// The same for the plan that the flags ask for.
Result<Ended> run_direct(const Context& context, Migrations& migrations, const MigrateOptions& args);

// For a whole plan under a claim of this process. `run` has that claim, and `who`. The result refers to `plan`.
applier::RunRequest direct_request(const Config& config, history::RunInfo run,
                                   const std::vector<migration::Migration>& directory,
                                   const migration::MigrationPlan& plan, const history::Snapshot& claimed);
// Why such a run has ended. A success has no message.
Ended end_of_direct_run(const Context& context, const Migrations& migrations, const migration::MigrationPlan& plan,
                        const applier::RunSummary& summary);

}  // namespace syzygy::workflow
