// new_migration.h - the files of a directory's next migration, as its tool would create them.
//
// Nothing is written; pass the files to write_staged(). They contain only comments and directives.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "migration/source/writing.h"

namespace syzygy::migration {

struct NewMigration {
  StepId id;
  std::string format;
  std::vector<LaidFile> files;  // the up migration first
};

// The number continues the directory's style: a sequence, or a timestamp in UTC. A missing or empty directory gets the
// style of options.format, or of the format that detect_project() finds in the current directory. In `name`, each run
// of characters other than ASCII letters and digits becomes "_". Errors: MIGRATIONS_BAD_NAME, and those of
// read_directory().
Result<NewMigration> new_migration(const std::filesystem::path& directory, const SourceOptions& options,
                                   std::string_view name, Instant now);

}  // namespace syzygy::migration
