// flyway_settings.h - the Flyway settings that affect how its files are read: placeholders and schemas.
//
// As in Flyway, they come from flyway.conf or flyway.toml, then the environment (FLYWAY_PLACEHOLDERS_NAME), then the
// command line (--placeholder). Other settings, such as URLs, passwords and licences, are ignored. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/source/placeholders.h"

namespace syzygy::migration {

struct FlywaySettings {
  FlywayPlaceholders placeholders;
  std::string separator = ":";  // of the built-in ones: ${flyway:defaultSchema}
  std::string default_schema;   // as configured; see first_schema()
  std::vector<std::string> schemas;
  bool create_schemas = true;
  std::string table = "flyway_schema_history";
  std::string environment = "default";
  std::string callback_locations;  // as configured

  // The schema of unqualified names and of Flyway's table; empty for the connection's default.
  [[nodiscard]] std::string first_schema() const {
    return !default_schema.empty() || schemas.empty() ? default_schema : schemas.front();
  }
};

using EnvironmentVariables = std::map<std::string, std::string>;

// A Java properties file as Flyway reads it: backslashes are kept, ${NAME} is the environment's NAME.
void read_flyway_conf(std::string_view text, const EnvironmentVariables& environment, FlywaySettings& settings);
// Errors: MIGRATIONS_FORMAT, naming the file and the line.
Result<void> read_flyway_toml(std::string_view text, const std::string& path, const EnvironmentVariables& environment,
                              FlywaySettings& settings);
void read_flyway_environment(const EnvironmentVariables& environment, FlywaySettings& settings);

}  // namespace syzygy::migration
