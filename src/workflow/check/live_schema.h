// live_schema.h - reads the tables of a PostgreSQL database from its catalog, for the linter. Read-only.
#pragma once

#include <string>

#include "base/result.h"
#include "workflow/database_access.h"

namespace syzygy::workflow {

// Errors: kUnavailable, reason DATABASE_UNREACHABLE; the message names no password.
Result<LiveSchema> read_live_schema(const std::string& database_url, const std::string& password_command,
                                    CatalogNames names);

}  // namespace syzygy::workflow
