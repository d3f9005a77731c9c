// create_database.h - creates the database that a PostgreSQL URL names, for development.
#pragma once

#include <string>

#include "base/result.h"
#include "db/options.h"

namespace syzygy::db {

// Connects to the server's maintenance database as the URL's user. Succeeds if another process has just created it.
// An error's message is the server's reason, without secrets.
Result<void> create_postgres_database(const std::string& url, const TargetOptions& options);

}  // namespace syzygy::db
