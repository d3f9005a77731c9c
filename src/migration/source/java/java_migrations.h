// java_migrations.h - Flyway's migrations in Java, Kotlin, Scala or Groovy, which lie outside the SQL directory.
//
// They never join the directory's migrations: an image without the sources must make the same plan. Only reads.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

struct JavaMigration {
  std::filesystem::path path;
  std::string version;  // empty if it is repeatable
};

// Those that Flyway would run together with the SQL files of `directory`, in its order. `excluded` has patterns for
// names_file().
std::vector<JavaMigration> find_java_migrations(const std::filesystem::path& directory, Dialect dialect,
                                                const std::vector<std::string>& excluded);

// "Java", "Kotlin", ... by the file's extension; empty for any other file.
std::string jvm_language_of(const std::filesystem::path& file);

}  // namespace syzygy::migration
