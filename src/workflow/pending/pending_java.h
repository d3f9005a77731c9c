// pending_java.h - keeps `migrate` from passing a Java migration that Flyway has yet to run. Pure.
#pragma once

#include <vector>

#include "history/records.h"
#include "migration/plan/plan.h"
#include "migration/source/java/java_migrations.h"

namespace syzygy::workflow {

// Errors: JAVA_MIGRATION (kFailedPrecondition), unless the request reverts, or ends before that migration.
Result<void> check_no_pending_java(const std::vector<migration::JavaMigration>& all,
                                   const std::vector<migration::Migration>& directory,
                                   const history::Snapshot& snapshot, const migration::PlanRequest& request);

}  // namespace syzygy::workflow
