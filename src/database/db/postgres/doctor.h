// doctor.h - the checks of `syzygy doctor` for PostgreSQL: version, pooler, standby, privileges and clock.
#pragma once

#include <string>
#include <vector>

#include "db/driver.h"

namespace syzygy::db {

// `schema` holds Syzygy's tables. REQUIRES: a connected driver.
std::vector<Finding> diagnose_postgres(Driver& db, const std::string& schema, int server_version, bool pooled);

}  // namespace syzygy::db
