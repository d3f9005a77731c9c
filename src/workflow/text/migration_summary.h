// migration_summary.h - what a migration does, in a few words: "drop users.fax". Pure.
#pragma once

#include <string>

#include "client/cpp/session.h"
#include "migration/plan/plan.h"

namespace syzygy::workflow {

// One line of at most kNameBytesMax bytes, which names objects but quotes no data. Empty if the migration is very
// large, has no statements, or none that can be described.
std::string migration_summary(migration::Dialect dialect, const migration::Migration& migration);

// Describes the first steps of the plan, and the first deferred migrations in the manifest, if `pending` has one.
// The daemon shows them in `syzygy status`. REQUIRES: `pending` was made from `plan`.
void add_summaries(migration::Dialect dialect, const std::vector<migration::Migration>& directory,
                   const migration::MigrationPlan& plan, Pending& pending);

}  // namespace syzygy::workflow
