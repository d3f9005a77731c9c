// modules.h - the layout of a Maven or Gradle build. Only reads; a folder that cannot be read is empty.
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

namespace syzygy::migration::java {

// Absolute, without dots or a final slash. The functions below take and return such paths.
std::filesystem::path full_path(const std::filesystem::path& path);
bool is_within(const std::filesystem::path& path, const std::filesystem::path& folder);

// The nearest folder that has a build file or src/main, within the repository.
std::optional<std::filesystem::path> module_of(const std::filesystem::path& directory);
// The outermost module whose build includes this one.
std::filesystem::path build_root_of(const std::filesystem::path& module);

// Sorted, without tests, build output and hidden folders.
struct Contents {
  std::vector<std::filesystem::path> files;
  std::vector<std::filesystem::path> modules;  // whose files are left out
};
Contents contents_of(const std::filesystem::path& folder);
// `root` and the modules below it.
std::vector<std::filesystem::path> modules_in(const std::filesystem::path& root);

// The folder's name on the class path, such as "db/migration"; nullopt unless it lies in src/SET/resources.
std::optional<std::filesystem::path> resource_name(const std::filesystem::path& folder);

}  // namespace syzygy::migration::java
