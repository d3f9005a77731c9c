// project_root.h - finds the project's syzygy.toml and migrations for a command that runs in a subdirectory.
#pragma once

#include <filesystem>
#include <string>

#include "client/cli/config/arguments.h"
#include "client/cli/config/settings.h"

namespace syzygy::cli {

// Whether the command would fail because no migrations directory is named.
bool lacks_directory(const Settings& s, const Arguments& arguments);

// The nearest directory above the working directory that has syzygy.toml, such as "../..". Empty if the working
// directory has one itself, if there is none up to the repository's root, or outside a repository.
std::filesystem::path project_above();

// The value of a key of the syzygy.toml in `root`. A relative path is changed to start at the working directory.
std::string relative_to_cwd(const std::filesystem::path& root, const std::string& key, const std::string& value);

}  // namespace syzygy::cli
