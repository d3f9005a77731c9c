// definitions.h - reads the schema of a PostgreSQL database in the form of Catalog::definitions().
#pragma once

#include "db/connection.h"

namespace syzygy::db {

// Returns one statement per row. It locks no table, so a running migration does not delay it.
Query definitions_query();

}  // namespace syzygy::db
