// directory.h - reads a migrations directory for the linter, collecting errors for unreadable files.
//
// `syzygy migrate` rejects a directory with one bad file. The linter must still check the other files.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/source/source.h"

namespace syzygy::workflow {

struct LintedDirectory {
  std::vector<migration::Migration> migrations;  // in read_directory()'s order; duplicates are adjacent
  std::vector<Error> refused;                    // one per unreadable file; metadata "path"
  std::string format;                            // the format's name
};

// Fails if the directory itself cannot be read, or contains no readable migration.
Result<LintedDirectory> read_leniently(const std::string& directory, migration::SourceOptions options);

}  // namespace syzygy::workflow
