// dependency_graph.h - implements Catalog::dependency_graph() for PostgreSQL, in one round trip.
#pragma once

#include "db/connection.h"
#include "migration/sql/graph/graph.h"

namespace syzygy::db {

Sql<migration::DependencyGraph> read_dependency_graph(Connection& db);

}  // namespace syzygy::db
