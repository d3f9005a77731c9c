// default_schema.h - keeps a file from running with a wrong value for Flyway's ${flyway:defaultSchema}.
//
// Flyway asks the connection for that schema. Syzygy reads the directory before it connects, and assumes `public`
// unless a setting names another.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "applier/target.h"
#include "migration/plan/plan.h"
#include "workflow/config.h"

namespace syzygy::workflow {

class DefaultSchemaCheck {
 public:
  // `directory` was read with `source`. REQUIRES: it is in Flyway's format, and Flyway's settings name no schema.
  static Result<DefaultSchemaCheck> read(applier::Target& target, const Config& config, migration::SourceOptions source,
                                         const std::vector<migration::Migration>& directory);

  // Error DEFAULT_SCHEMA_DIFFERS: a step uses the placeholder, and the connection has another schema.
  [[nodiscard]] Result<void> check(const migration::MigrationPlan& plan) const;

 private:
  std::string assumed_;
  std::string actual_;
  std::set<std::string> files_;  // whose text depends on the difference
};

}  // namespace syzygy::workflow
