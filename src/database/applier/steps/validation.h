// validation.h - a step that `split` wrote to verify the rows of a table (validator.h).
#pragma once

#include <cstddef>
#include <utility>

#include "applier/steps/operation.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::applier {

class ValidationOperation final : public Operation {
 public:
  // `validation` is what statement `index` says.
  ValidationOperation(StepRunner& runner, std::size_t index, migration::Validation validation)
      : runner_(runner), index_(index), validation_(std::move(validation)) {}

  ApplyResult apply() override;

 private:
  StepRunner& runner_;
  const std::size_t index_;
  const migration::Validation validation_;
};

}  // namespace syzygy::applier
