// operation.h - the interface of a kind of step, and the choice between the kinds.
//
// An Operation applies one step once. It changes the database only through its StepRunner, or under the step lock, so
// that the fence covers all of its work.
#pragma once

#include <memory>

#include "applier/execution/runner.h"

namespace syzygy::applier {

class Operation {
 public:
  virtual ~Operation() = default;

  // As StepTarget::apply_step(). It leaves no transaction open.
  virtual ApplyResult apply() = 0;
};

// For the step of `runner`, which must outlive the result. Sends nothing to the database.
std::unique_ptr<Operation> make_operation(StepRunner& runner);

}  // namespace syzygy::applier
