// run_end.h - translates the way in which the applier's loop has ended into a report for the daemon and a message for
// the user. Called on the thread that owns the Migrations.
#pragma once

#include <cstddef>
#include <string>

#include "applier/applier.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/driver.h"

namespace syzygy::workflow {

// Where a run has ended, and what had asked it to stop by then.
struct RunPosition {
  const Plan& plan;
  RoundId round;
  std::size_t index = 0;  // as in RunSummary
  Duration apply_timeout{0};
  bool timed_out = false;  // --apply-timeout has expired
  bool severed = false;    // an operator has aborted the round
};

// For a run whose database session has ended.
RunReported report_of(v1::ReportRequest::Result result, std::string message, const CodedMessage& coded);
// The same for a failure. `hint` is shown here, and not sent to the daemon.
RunReported failure_report(std::string message, const CodedMessage& coded, int code, const std::string& hint);

// Reads the database if the run was cancelled.
RunEnd run_end_of(const applier::RunEnding& ending, const RunPosition& at, const Context& context,
                  Migrations& migrations);

// For a step that --unused-for did not let run. Fails the round instead of leaving it, because the next applier might
// not check.
RunEnd run_end_of_hold(const RunPosition& at, const std::string& why);

// For a step that the lead did not run, because of its tenants.
RunEnd run_end_of_tenants(const RunPosition& at, const CodedMessage& why);

}  // namespace syzygy::workflow
