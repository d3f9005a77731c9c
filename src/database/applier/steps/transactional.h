// transactional.h - a step that runs in one transaction: the fence check, its statements, its history row and the
// COMMIT reach the server together.
#pragma once

#include "applier/steps/operation.h"

namespace syzygy::applier {

class TransactionalOperation final : public Operation {
 public:
  explicit TransactionalOperation(StepRunner& runner) : runner_(runner) {}

  ApplyResult apply() override;

 private:
  EarlyResult refuse_transaction_control();

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
};

}  // namespace syzygy::applier
