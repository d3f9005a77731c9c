// legacy_swap.h - protects the files that `split` of 0.1.0 and 0.2.0 wrote, which verify no copied column.
//
// Before such a step runs, a CHECK proves that the copy matches the original in every row, including rows that row
// security hides and rows in child tables. The CHECK stays in force until the swap drops it together with the column.
// The file itself runs unchanged, so its checksum and the plan hash stay the same.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "applier/steps/operation.h"
#include "applier/steps/validator.h"
#include "migration/sql/generated/legacy_swap.h"

namespace syzygy::applier {

class LegacySwapOperation final : public Operation {
 public:
  LegacySwapOperation(StepRunner& runner, std::unique_ptr<Operation> as_written)
      : runner_(runner), as_written_(std::move(as_written)) {}

  ApplyResult apply() override;

 private:
  EarlyResult verify(std::size_t index, const migration::LegacySwap& swap);

  StepRunner& runner_;
  const std::unique_ptr<Operation> as_written_;  // runs the file after the verification
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  ConstraintValidator validator_{runner_};
  std::vector<std::pair<std::size_t, migration::Validation>> verified_;  // by statement
};

}  // namespace syzygy::applier
