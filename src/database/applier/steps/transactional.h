// transactional.h - a step that runs in one transaction: the fence check, its statements, its history row and the
// COMMIT reach the server together.
#pragma once

#include "applier/changes/change_keeper.h"
#include "applier/steps/operation.h"

namespace syzygy::applier {

class TransactionalOperation final : public Operation {
 public:
  explicit TransactionalOperation(StepRunner& runner) : runner_(runner) {}

  ApplyResult apply() override;

 private:
  EarlyResult refuse_transaction_control();
  ApplyResult run_transaction();
  db::Sql<void> submit_statements(LockWaiter& waiter, const db::RunOptions& waits);

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  ChangeKeeper changes_{runner_, ChangeKeeper::Route::kTransaction};
};

}  // namespace syzygy::applier
