// plan_text.h - describes a plan and its steps. Pure.
#pragma once

#include <string>

#include "migration/plan/plan.h"
#include "workflow/config.h"

namespace syzygy::workflow {

std::string whole_name(const migration::PlannedStep& step);  // "0042_add_email"

// Explains why --pre-deploy also applies post-deploy migrations. Empty if it does not.
std::string why_all_stages(const Config& config, const migration::MigrationPlan& plan);
// The end of a run's summary, such as ", 1 deferred to post-deploy". Empty if the plan defers nothing.
std::string deferred_text(const migration::MigrationPlan& plan);

}  // namespace syzygy::workflow
