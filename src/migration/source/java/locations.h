// locations.h - where Flyway looks for a Java project's migrations in production. Only reads.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/sql/dialect.h"

namespace syzygy::migration::java {

// Each may have Flyway's wildcards, and includes the folders below it.
struct Locations {
  std::filesystem::path setting;                // the file that has them; empty if none does
  std::vector<std::filesystem::path> packages;  // on the class path: "db/migration"
  std::vector<std::filesystem::path> folders;   // absolute
  std::vector<std::string> unresolved;          // they have a variable without a default

  [[nodiscard]] bool has_package(const std::filesystem::path& package) const;
  [[nodiscard]] bool has_folder(const std::filesystem::path& folder) const;
};

// The application's settings win over those of a build plugin. REQUIRES: `module` is a full_path().
Locations locations_of(const std::filesystem::path& module, Dialect dialect);

// The settings with which Syzygy reads the same SQL files. Paths are relative to the current directory.
struct Layout {
  std::filesystem::path directory;
  std::vector<std::string> exclude;
  std::filesystem::path evidence;
};

// For the project in the current directory. `directory` is kept unless it is empty. Nullopt if no setting has
// locations, or if the project has several applications. Errors: MIGRATIONS_LOCATIONS, with advice, if there are no
// such settings.
Result<std::optional<Layout>> layout_of_project(const std::filesystem::path& directory, Dialect dialect);

}  // namespace syzygy::migration::java
