// transactional.h - a step that runs in one transaction: the fence check, its statements, its history row and the
// COMMIT reach the server together.
#pragma once

#include "applier/steps/operation.h"

namespace syzygy::migration {

class TransactionalOperation final : public Operation {
 public:
  explicit TransactionalOperation(StepRunner& runner) : runner_(runner) {}

  ApplyResult apply() override;

 private:
  EarlyResult refuse_transaction_control();

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const PlannedStep& step_ = context_.step;
  Driver& db_ = runner_.session().db();
};

}  // namespace syzygy::migration
