// catalog.h - reads what dependents.h needs from PostgreSQL's catalog, without locking a table of the application.
#pragma once

#include "base/result.h"
#include "db/driver.h"
#include "workload/dependents.h"

namespace syzygy::workload {

// REQUIRES: `db` is connected.
Result<ObjectCatalog> read_object_catalog(db::Driver& db);

}  // namespace syzygy::workload
