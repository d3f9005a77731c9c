// detect.h - finds a project's migrations directory and its format, even before the first migration exists.
//
// The migrations decide if they can. Otherwise a tool's settings file or a dependency of the project does. Only reads.
#pragma once

#include <filesystem>
#include <string>

#include "base/result.h"
#include "migration/source/formats.h"

namespace syzygy::migration {

struct DetectedProject {
  std::filesystem::path directory;  // as given, or below `root`; it may not exist yet
  std::string format;               // a name from formats(); "plain" if nothing suggests another
  std::string evidence;             // the path that decided; empty for the default
};

// An empty `directory` is looked for in the usual places, then anywhere below `root`. options.format wins if it is set.
// Errors: as read_directory(), except that the directory may be missing or empty; and as search_migrations().
Result<DetectedProject> detect_project(const std::filesystem::path& root, const std::filesystem::path& directory,
                                       const SourceOptions& options);

// As list_directory(), but a missing directory is empty.
Result<Listing> list_or_empty(const std::filesystem::path& directory, const SourceOptions& options);

}  // namespace syzygy::migration
