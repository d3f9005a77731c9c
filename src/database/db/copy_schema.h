// copy_schema.h - how a role that may not create tables in the schema of the copies gets that right. PostgreSQL only.
#pragma once

#include <string>

#include "db/connection.h"

namespace syzygy::db {

// The statement for an administrator. REQUIRES: no transaction.
Sql<std::string> read_schema_remedy(Connection& db);

}  // namespace syzygy::db
