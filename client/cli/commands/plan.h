// plan.h - how a plan is shown: the same for `syzygy plan` and `syzygy migrate --plan`.
#pragma once

#include <string>

#include "client/cli/commands/commands.h"
#include "migration/plan/plan.h"

namespace syzygy::cli {

// Why --pre-deploy applies what belongs behind the deployment as well; empty: it does not.
std::string why_everything(const Settings& settings, const MigrationPlan& plan);

// `where`: what the plan is for, in words: "postgresql://db/orders". Gives the exit code.
int show_plan(const Context& context, const std::string& where, const MigrationPlan& plan);

// The last line of a run whose stage has nothing to apply while the other stage has; otherwise empty.
std::string other_stage_pending(const MigrationPlan& plan);

}  // namespace syzygy::cli
