// rematch.h - reports the rows that match a backfill's condition again once the backfill is complete.
//
// An application that saves a whole row can put back what it had read before the row's batch. A backfill by key visits
// each row once, so nothing else would notice. One by page needs no report: a trigger or its last pass fills such rows.
#pragma once

#include <cstddef>

#include "applier/execution/runner.h"
#include "history/backfill_record.h"

namespace syzygy::applier {

inline constexpr std::size_t kRematchRowsMax = 10'000;  // the report then says "at least"
inline constexpr Duration kRematchTimeMax{60'000};      // it then says that the rows were not counted

// Reads the table at most once, and changes nothing, so no error fails the backfill. Does nothing on SQLite. `index` is
// that of the step's statement. REQUIRES: no transaction; the backfill is recorded, since nothing renews its lease.
void report_rematches(StepRunner& runner, const history::BackfillRecord& record, std::size_t index);

}  // namespace syzygy::applier
