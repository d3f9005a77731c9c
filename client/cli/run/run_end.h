// run_end.h - translates the way in which the applier's loop has ended into a report for the daemon and a message for
// the user. Called on the thread that owns the Migrations.
#pragma once

#include <cstddef>
#include <string>

#include "applier/applier.h"
#include "client/cli/run/driver.h"
#include "client/cli/run/migrations.h"

namespace syzygy::cli {

// Where a run has ended, and what had asked it to stop by then.
struct RunPosition {
  const Plan& plan;
  RoundId round;
  std::size_t index = 0;  // as in RunSummary
  Duration apply_timeout{0};
  bool timed_out = false;  // --apply-timeout has expired
  bool severed = false;    // an operator has aborted the round
};

// Reads the database if the run was cancelled.
RunEnd run_end_of(const applier::RunEnding& ending, const RunPosition& at, const Context& context,
                  Migrations& migrations);

// For a step that --unused-for did not let run. Fails the round instead of leaving it, because the next applier might
// not check.
RunEnd run_end_of_hold(const RunPosition& at, const std::string& why);

}  // namespace syzygy::cli
