// live_schema.h - reads the tables of a PostgreSQL database from its catalog, for the linter. Read-only.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/schema/schema.h"

namespace syzygy::workflow {

struct LiveSchema {
  migration::Schema schema;
  int server = 0;                        // major version
  std::vector<std::string> definitions;  // statements that would create its indexes and constraints
};

// Errors: kUnavailable, reason DATABASE_UNREACHABLE; the message names no password.
Result<LiveSchema> read_live_schema(const std::string& database_url, const std::string& password_command);

}  // namespace syzygy::workflow
