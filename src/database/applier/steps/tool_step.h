// tool_step.h - a captured migration that is a program, and that its own tool therefore runs (TargetOptions::run_tool).
//
// The tool's sessions are not fenced. The step's mark keeps every other applier out instead: it is removed only when
// the tool has exited, and otherwise by an operator. The tool's own history table decides whether the step is applied.
#pragma once

#include <string>

#include "applier/steps/non_transactional.h"

namespace syzygy::applier {

class ToolOperation final : public NonTransactionalOperation {
 public:
  explicit ToolOperation(StepRunner& runner) : NonTransactionalOperation(runner), step_runner_(runner) {}

 private:
  ApplyResult run_marked(StepGuard guard, std::size_t from) override;
  Result<int> run_tool();
  bool may_continue();
  ApplyResult interrupted();
  ApplyResult killed(const std::string& cause, int code);
  // Ends the mark. `started`: the tool was asked to migrate.
  ApplyResult failed(StepGuard guard, const std::string& cause, CodedMessage coded, bool started);

  StepRunner& step_runner_;
  db::Deadline next_check_{Duration{0}};
  std::optional<db::SqlError> interruption_;
};

}  // namespace syzygy::applier
