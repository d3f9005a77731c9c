// step_counter.h - makes a StepReport of each step that a Target runs. Nothing here fails a step.
//
// Belongs to the Target and its thread. Target::apply_step() begins a report. Its caller finishes it, because after a
// lost connection only the caller learns whether the step is applied.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "applier/counting/step_report.h"
#include "db/counting.h"
#include "db/pacing.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// Measures what the applier's own session cannot.
class StepProbe {
 public:
  virtual ~StepProbe() = default;
  virtual void begin(const migration::PlannedStep& step) = 0;
  // Completes what the applier's session has counted, and adds the rest to `step`.
  virtual void finish(db::Counted& counted, StepReport& step) = 0;
};

class StepCounter {
 public:
  explicit StepCounter(db::Counting& counting) : counting_(counting) {}

  // Makes the later reports those of a rehearsal.
  void rehearse(std::unique_ptr<StepProbe> probe);

  // Continues the report if the same step is being resumed. `builds_database`: the run began without tables.
  void begin(const migration::PlannedStep& step, bool builds_database);
  void note(Caveat caveat);
  // Leaves another tool's history table out of the reports. `table` is as SQL spells it.
  void leave_out(const std::string& table);
  // Null if none was begun. The result is valid until the next call. REQUIRES: no transaction.
  const StepReport* finish(bool applied);

  [[nodiscard]] const std::vector<StepReport>& reports() const { return reports_; }

 private:
  [[nodiscard]] bool is_left_out(const std::string& table) const;

  db::Counting& counting_;
  std::unique_ptr<StepProbe> probe_;
  std::vector<std::string> left_out_;  // the parts of its name
  std::vector<StepReport> reports_;
  // Of the step that is running:
  std::optional<StepReport> current_;
  db::Steady::time_point began_;
  bool is_one_transaction_ = false;
  bool can_roll_back_ = false;
};

}  // namespace syzygy::applier
