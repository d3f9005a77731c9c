// locks.h - who holds what a statement is about to lock, as pg_locks has it.
//
// Each call is one query of its own: it leaves no transaction, no snapshot and no lock behind.
#pragma once

#include <string_view>
#include <vector>

#include "db/driver.h"

namespace syzygy::migration {

// For people, from a row that begins with pid, application_name, state, seconds since the transaction began.
Blocker postgres_blocker(const Row& row);

// Modes as pg_locks names them.
bool conflict_in_pg_locks(std::string_view one, std::string_view other);

// The tables of `locks` that are there, with their partitions and the tables at the other end of foreign keys.
Sql<std::vector<FoundLock>> find_postgres_locks(Driver& db, const std::vector<TableLock>& locks);

// The transactions that hold what conflicts with one of them, the oldest first; each once.
Sql<std::vector<LockHolder>> postgres_holders(Driver& db, const std::vector<FoundLock>& locks);

}  // namespace syzygy::migration
