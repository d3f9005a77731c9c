#include "workflow/run/row_counts.h"

#include <utility>

#include "applier/counting/step_counter.h"
#include "workflow/text/row_count_text.h"

namespace syzygy::workflow {

applier::RunObserver RowCountReporter::added_to(applier::RunObserver observer) {
  if (counter_ == nullptr) return observer;
  observer.on_progress = [this, next = observer.on_progress](std::size_t index, const applier::Progress& progress) {
    next(index, progress);
    const std::string& code = progress.coded.code;
    if (code == "BACKFILL_RESUMED" || code == "STEP_RESUMED") counter_->note(applier::Caveat::kResumed);
  };
  observer.on_applied = [this, next = observer.on_applied](const migration::PlannedStep& step,
                                                           std::optional<Duration> took) {
    next(step, took);
    finish(true);
  };
  return observer;
}

void RowCountReporter::begin(const history::BackfillRecord& backfill) {
  if (counter_ == nullptr) return;
  migration::PlannedStep step;
  step.step = backfill.step;
  step.name = backfill.name;
  counter_->begin(step, /*builds_database=*/false);
  if (backfill.done > 0) counter_->note(applier::Caveat::kResumed);
}

void RowCountReporter::finish(bool applied) {
  const applier::StepReport* report = counter_ == nullptr ? nullptr : counter_->finish(applied);
  if (report == nullptr || context_.config.rehearse) return;  // a rehearsal ends with a table of all steps
  for (const std::string& line : row_count_lines(*report)) context_.reporter.info(report->step.id.value + ": " + line);
}

std::vector<applier::StepReport> step_reports(applier::Target& target) {
  return target.counter() == nullptr ? std::vector<applier::StepReport>{} : target.counter()->reports();
}

}  // namespace syzygy::workflow
