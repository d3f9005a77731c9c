// partition_indexes.h - indexes a partitioned table without blocking its writes for the length of the build.
//
// PostgreSQL has no CREATE INDEX CONCURRENTLY for such a table, but the plain statement adopts the indexes that the
// partitions have. Only the live catalog knows the partitions, so the applier builds those, and no file lists them.
#pragma once

#include <cstddef>

#include "applier/execution/runner.h"

namespace syzygy::applier {

// Does nothing unless the statement at `index` is such a CREATE INDEX. A later call continues an interrupted one.
// REQUIRES: no transaction, and the statement runs next.
db::Sql<void> index_partitions(StepRunner& runner, std::size_t index);

}  // namespace syzygy::applier
