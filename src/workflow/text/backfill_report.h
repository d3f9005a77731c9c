// backfill_report.h - formats the backfills of a target database for people and for the daemon. Pure.
//
// Text from the database is escaped, and a cursor's key values are never shown.
#pragma once

#include <string>

#include "base/activity.h"
#include "history/backfill_record.h"
#include "migration/plan/suggestion.h"

namespace syzygy::workflow {

// "running, 43.0% (430000 of 1000000 rows), 52000 rows/s, about 11 s left"
std::string backfill_progress(const history::BackfillRecord& backfill);
// "0042_fill_cents on orders: " and the same.
std::string backfill_line(const history::BackfillRecord& backfill);
// "0042 [########------------] 43.0%, 52000 rows/s, about 11 s left"
std::string progress_bar(const history::BackfillRecord& backfill);
// Why it is not advancing, and the command that changes that. Empty if it is running or complete.
std::string backfill_cause(const history::BackfillRecord& backfill, const migration::CommandFlags& flags);
// The choices for an incomplete backfill whose file the directory does not have.
std::string removed_backfill_advice(const history::BackfillRecord& backfill, const migration::CommandFlags& flags);

activity::Backfill to_activity(const history::BackfillRecord& backfill);

}  // namespace syzygy::workflow
