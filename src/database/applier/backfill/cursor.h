// cursor.h - how a backfill walks its table: by key (key_cursor.h) or by page (page_cursor.h). The loop is in loop.h.
//
// A cursor moves only in advance(), so a batch that was rolled back can be asked for again with another size.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "applier/backfill/pace.h"
#include "db/connection.h"

namespace syzygy::applier {

struct Batch {
  std::string sql;
  std::string position;    // of the cursor afterwards
  std::uint64_t done = 0;  // rows or pages, afterwards
  std::uint64_t total = 0;
  bool waits_long = false;                          // for a locked row, because a smaller batch would be no better
  std::optional<Duration> time_max = std::nullopt;  // for its statement; set by the loop
  std::string locking_sql = {};                     // runs before `sql`, if it is given
};

// A batch of rows from all over the table, which moves no cursor and is never committed.
struct SampleBatch {
  Batch batch;
  double scale = 1;  // the table's rows for each one of the sample
};

class BackfillCursor {
 public:
  virtual ~BackfillCursor() = default;

  [[nodiscard]] virtual BatchLimits limits() const = 0;
  // nullopt: the table is done. REQUIRES: no transaction.
  virtual db::Sql<std::optional<Batch>> next(std::uint64_t size) = 0;
  // nullopt if this cursor takes none. Only for PostgreSQL.
  [[nodiscard]] virtual std::optional<SampleBatch> sample() const { return std::nullopt; }
  // The condition that the server has the same position. A crash or a failover can lose the last batches.
  [[nodiscard]] virtual db::Query is_current() const = 0;
  // Deferred. Runs the batch's statement as statement `index` of the step, in the caller's transaction.
  virtual db::Sql<void> submit(const Batch& batch, std::size_t index, const db::RunOptions& waits) = 0;
  // The batch is committed.
  virtual db::Sql<void> advance(const Batch& batch) = 0;
};

}  // namespace syzygy::applier
