// backfill_obstacle.h - what the migrations show about a statement that is to run in batches. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rules/rule.h"
#include "migration/sql/editing/batched_statement.h"

namespace syzygy::migration {

// A PostgreSQL statement that changes the rows of `table`.
struct BatchCandidate {
  const Schema& schema;
  const KnownTriggers& triggers;
  const ObjectName& table;
  const BatchedStatement& statement;
  std::vector<std::string> by = {};  // see BackfillMarker
};

// Why the applier would refuse to run the statement in batches, and what to do. Empty if it may not refuse.
// Unlike the applier, this also sees a table that a function reads without SELECT.
std::string backfill_obstacle(const BatchCandidate& candidate);
std::string backfill_obstacle(const Subject& subject);

// Why batches may give another result, although the applier would run them, and what to do. See indirect_writes.h.
std::string backfill_doubt(const BatchCandidate& candidate);
std::string backfill_doubt(const Subject& subject);

}  // namespace syzygy::migration
