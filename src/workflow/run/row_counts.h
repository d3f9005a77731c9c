// row_counts.h - reports the rows that each step has written, when it ends. Nothing of this is sent to the daemon.
#pragma once

#include <vector>

#include "applier/applier.h"
#include "applier/counting/step_report.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// Its destructor reports a step that has ended without being applied, which may have committed some of its work.
class RowCountReporter {
 public:
  RowCountReporter(const Context& context, applier::Target& target) : context_(context), counter_(target.counter()) {}
  ~RowCountReporter() { finish(false); }
  RowCountReporter(const RowCountReporter&) = delete;
  RowCountReporter& operator=(const RowCountReporter&) = delete;

  // For apply_steps(). The result refers to this object. REQUIRES: `observer` has on_progress and on_applied.
  applier::RunObserver added_to(applier::RunObserver observer);

  // For a worker's turn at a background backfill.
  void begin(const history::BackfillRecord& backfill);
  void finish(bool applied);

 private:
  const Context& context_;
  applier::StepCounter* counter_;
};

// Of every step that this process has run on the target, in order.
std::vector<applier::StepReport> step_reports(applier::Target& target);

}  // namespace syzygy::workflow
