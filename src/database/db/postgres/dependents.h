// dependents.h - finds the relations that a statement locks without naming them: CASCADE, and the users of a domain.
#pragma once

#include <string>

#include "db/table_locks.h"

namespace syzygy::db {

// A query for their OIDs. REQUIRES: lock.dependents_of is set.
std::string dependents_query(const migration::TableLock& lock);

}  // namespace syzygy::db
