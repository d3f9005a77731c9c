// plan.h - prints a plan, for both `syzygy plan` and `syzygy migrate --plan`.
#pragma once

#include <string>

#include "client/cli/commands/commands.h"
#include "migration/plan/plan.h"

namespace syzygy::cli {

// Explains why --pre-deploy also applies post-deploy migrations. Empty if it does not.
std::string why_all_stages(const Settings& settings, const migration::MigrationPlan& plan);

// `where` describes what the plan is for, such as "postgresql://db/orders". Returns the exit code.
int show_plan(const Context& context, const std::string& where, const migration::MigrationPlan& plan);

// The end of a run's summary, such as ", 1 deferred to post-deploy". Empty if the plan defers nothing.
std::string deferred_text(const migration::MigrationPlan& plan);

}  // namespace syzygy::cli
