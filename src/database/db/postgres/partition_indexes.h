// partition_indexes.h - finds the indexes that a CREATE INDEX on a partitioned table would adopt instead of building.
#pragma once

#include <vector>

#include "db/split_support.h"

namespace syzygy::db {

// See SplitSupport::partition_indexes().
Sql<std::vector<PartitionIndex>> read_partition_indexes(Connection& db, const migration::Action& create);

}  // namespace syzygy::db
