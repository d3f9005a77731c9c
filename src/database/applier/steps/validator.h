// validator.h - adds a constraint and validates it, as the block in sql/generated/validation.h does for other tools.
//
// Each statement runs in a transaction of its own behind the fence. All of them can be repeated, so an interrupted
// validation needs no mark and no operator: the next run starts over.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "applier/execution/runner.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::applier {

class ConstraintValidator {
 public:
  explicit ConstraintValidator(StepRunner& runner) : runner_(runner) {}

  // nullopt: the constraint is in place and valid. After a failure it has been dropped, or the message says how to.
  // `index` is the statement of the step that it works for.
  EarlyResult validate(std::size_t index, const migration::Validation& validation);
  // Runs generated SQL for statement `index` in one transaction, under the settings that precede that statement.
  EarlyResult run_on_behalf(std::size_t index, const std::vector<std::string>& statements, Leftover left);

 private:
  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
};

}  // namespace syzygy::applier
