// local_database.h - what a local run does for a development database before it plans.
#pragma once

#include <memory>

#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// As open_target() with --database, but creates a PostgreSQL database that does not exist.
Result<std::unique_ptr<applier::Target>> open_or_create(const Context& context, const db::TargetOptions& options);

// If `split` has replaced a migration that the database has applied, records the new files as applied, because together
// they make the same change. An interrupted call is completed by the next.
Result<void> record_splits(const Context& context, Migrations& migrations);

}  // namespace syzygy::workflow
