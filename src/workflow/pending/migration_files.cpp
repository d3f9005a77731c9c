#include "workflow/pending/migration_files.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace syzygy::workflow {

Result<MigrationFiles> read_migration_files(migration::Listing listing, const migration::SourceOptions& source) {
  MigrationFiles files;
  files.directory = SYZYGY_TRY(migration::read_listing(listing, source));
  files.orphans = migration::orphaned_steps(listing, source, files.directory);
  files.project = migration::project_of(listing, source);
  const auto has_placeholder = [](const migration::SourceFile& file) {
    return to_lower(file.text).contains("flyway:");
  };
  files.names_connection =
      files.project.format == migration::kFlyway.name && std::ranges::any_of(listing.files, has_placeholder);
  files.listing = std::move(listing);
  return files;
}

}  // namespace syzygy::workflow
