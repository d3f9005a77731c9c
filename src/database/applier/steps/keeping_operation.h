// keeping_operation.h - copies what a step destroys, and then applies the step (docs/dropped.md).
//
// Each copy is a transaction of its own behind the fence, so the step holds no lock meanwhile. If the server finds that
// a transactional step has destroyed more than its text shows, the step is rolled back, and runs once more after that
// too has been copied.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "applier/losses.h"
#include "applier/steps/operation.h"

namespace syzygy::applier {

class KeepingOperation final : public Operation {
 public:
  using MakeOperation = std::unique_ptr<Operation> (*)(StepRunner&);

  // `make` chooses how the step itself runs.
  KeepingOperation(StepRunner& runner, MakeOperation make) : runner_(runner), make_(make) {}

  ApplyResult apply() override;

 private:
  ApplyResult keep_and_apply(const std::string& unkept);
  EarlyResult plan(const std::string& unkept);
  EarlyResult take(const db::PlannedCopy& copy);
  db::Sql<void> remove_unused();
  [[nodiscard]] StepFailed explain(const db::PlannedCopy& copy, const db::SqlError& error) const;
  [[nodiscard]] StepFailed failed(const std::string& what, const std::string& advice, CodedMessage coded) const;
  void warn(const std::string& text);

  StepRunner& runner_;
  const MakeOperation make_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  StepLosses losses_ = losses_of(step_);
  db::CopyPlan plan_;
  std::vector<db::TakenCopy> taken_;
};

// The problems that copying for the step would meet if it ran now. Only reads the catalog.
Result<std::vector<CopyWarning>> foresee_copies(TargetSession& session, const migration::PlannedStep& step,
                                                const KeepOptions& keep);

}  // namespace syzygy::applier
