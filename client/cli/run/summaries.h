// summaries.h - tells the daemon what the pending migrations do, for `syzygy status` and the dashboard. Pure.
#pragma once

#include <vector>

#include "client/cpp/session.h"
#include "migration/plan/plan.h"

namespace syzygy::cli {

// Describes the first steps of the plan, and the first deferred migrations in the manifest, if `pending` has one.
// REQUIRES: `pending` was made from `plan`.
void add_summaries(migration::Dialect dialect, const std::vector<migration::Migration>& directory,
                   const migration::MigrationPlan& plan, Pending& pending);

}  // namespace syzygy::cli
