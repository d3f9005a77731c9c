// catalog.h - reads a description from a database's catalog, with queries that need no privilege and work on a standby.
//
// It leaves out the objects of the system, of extensions and of Syzygy. On PostgreSQL each query is a transaction of
// its own, so that the locks which the server takes to print a definition are short. The caller must therefore notice a
// migration that commits meanwhile.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/time.h"
#include "db/connection.h"
#include "schema/description.h"

namespace syzygy::schema {

// Runs the statements in one read-only transaction, and returns the rows of the last.
using ReadRows = std::function<db::Sql<db::Rows>(const std::vector<std::string>& statements)>;

// `lock_timeout` limits each wait for a table that a migration has locked. Unless `only_schema` is empty, it reads only
// the objects in that schema.
db::Sql<Description> read_postgres_catalog(const ReadRows& read, Duration lock_timeout, const std::string& only_schema);
db::Sql<Description> read_sqlite_catalog(const ReadRows& read);

// For a connection that has no open transaction, and that outlives the result.
ReadRows rows_from(db::Connection& connection);

// Removes the history table of another tool, and its schema if that has nothing else. `table` is spelled as in SQL,
// and on PostgreSQL has its schema.
void remove_tool_table(Description& description, const std::string& table);

}  // namespace syzygy::schema
