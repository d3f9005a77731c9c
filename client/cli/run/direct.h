// direct.h - applies migrations without a daemon: `migrate --local` and `redo` on a development database, and `migrate
// --break-glass` in an emergency.
//
// All of them hold the fence and the step lock for the whole run. A local run (Settings::local) refuses a database that
// a daemon coordinates, and has no release gate. A break-glass run is audited, and holds back post-deploy steps.
#pragma once

#include <functional>

#include "client/cli/commands/commands.h"
#include "client/cli/run/migrations.h"

namespace syzygy::cli {

// Called twice: for a first look, and with the history that was read under the fence.
using DirectPlanner = std::function<Result<migration::MigrationPlan>(const history::Snapshot&)>;

// Prints the progress and the result, and returns the exit code.
int run_direct(const Context& context, Migrations& migrations, const MigrateArgs& args, const DirectPlanner& planner);
// The same for the plan that the flags ask for.
int run_direct(const Context& context, Migrations& migrations, const MigrateArgs& args);

}  // namespace syzygy::cli
