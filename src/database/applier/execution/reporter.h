// reporter.h - reports on the statements of a step while they run, and decides when one yields to other sessions.
#pragma once

#include <set>
#include <string>

#include "applier/execution/context.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class StepReporter {
 public:
  explicit StepReporter(TargetSession& session) : session_(session) {}

  // Forgets the warnings of the previous step.
  void begin_step() { warnings_.clear(); }
  void warn_once(const OnProgress& progress, const std::string& warning);
  [[nodiscard]] bool has_warned() const { return !warnings_.empty(); }

  // Callbacks that report on `what` while it runs. With an `attempt`, they also report each statement of the step as it
  // starts. This object and what `context` refers to must outlive them.
  db::RunOptions run_options(const StepContext& context, std::string what, YieldPolicy yield, int attempt = 0);

 private:
  void warn_unobserved(const OnProgress& progress, const std::string& why);

  TargetSession& session_;
  std::set<std::string> warnings_;
  bool unobserved_reported_ = false;  // once for all steps
};

}  // namespace syzygy::applier
