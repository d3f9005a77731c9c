// backfill_worker.h - `syzygy backfill`: reads the background backfills, and works on them. It needs only the database.
//
// Nothing is reported of a rehearsal copy, because the daemon would take its backfills for those of the original.
#pragma once

#include <string>
#include <vector>

#include "applier/target.h"
#include "workflow/daemon/activity_reporter.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

using Backfills = std::vector<history::BackfillRecord>;

inline constexpr Duration kBackfillRefresh{500};  // while there is nothing to work on, and for --watch

inline bool is_left_to_do(const history::BackfillRecord& backfill) {
  return !backfill.complete && backfill.control != history::BackfillControl::kCancel;
}

// All backfills, or that of `step`. The daemon is told about all. Errors: those of the Target; BACKFILL_UNKNOWN.
Result<Backfills> read_backfills(const Config& config, applier::Target& target, ActivityReporter& activity,
                                 const std::string& step);

// Works until none is left or `args.time_max` has passed, and returns their state. `directory` is empty without --dir.
Attempt<Backfills> work_on_backfills(const Context& context, const WorkerOptions& args, applier::Target& target,
                                     ActivityReporter& activity, std::vector<history::KnownStep> directory);

}  // namespace syzygy::workflow
