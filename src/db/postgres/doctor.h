// doctor.h - what `syzygy doctor` finds in a PostgreSQL database: version, pooler, standby, rights, clock.
#pragma once

#include <string>
#include <vector>

#include "db/driver.h"

namespace syzygy::migration {

// Through a driver that is connected. `schema`: where Syzygy keeps its tables.
std::vector<Finding> look_at_postgres(Driver& db, const std::string& schema, int server_version, bool pooled);

}  // namespace syzygy::migration
