// migration_files.h - a migrations directory as it was read, before it is matched with any history.
#pragma once

#include <vector>

#include "migration/source/formats.h"
#include "migration/source/project.h"
#include "migration/source/steps.h"

namespace syzygy::workflow {

struct MigrationFiles {
  migration::Listing listing;
  std::vector<migration::Migration> directory;
  std::vector<migration::OrphanedSteps> orphans;
  migration::Project project;
  bool names_connection = false;  // as ${flyway:defaultSchema} does, so that each tenant has its own texts
};

// Pure. Errors: those of read_directory().
Result<MigrationFiles> read_migration_files(migration::Listing listing, const migration::SourceOptions& source);

}  // namespace syzygy::workflow
