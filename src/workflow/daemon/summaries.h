// summaries.h - tells the daemon what the pending migrations do. Pure.
#pragma once

#include <vector>

#include "client/cpp/session.h"
#include "migration/plan/plan.h"

namespace syzygy::workflow {

// Describes the first steps of the plan, and the first deferred migrations in the manifest, if `pending` has one.
// The daemon shows them in `syzygy status`. REQUIRES: `pending` was made from `plan`.
void add_summaries(migration::Dialect dialect, const std::vector<migration::Migration>& directory,
                   const migration::MigrationPlan& plan, Pending& pending);

}  // namespace syzygy::workflow
