#include "applier/steps/validation.h"

#include <utility>

#include "applier/steps/validator.h"

namespace syzygy::applier {

ApplyResult ValidationOperation::apply() {
  const auto started = db::Steady::now();
  if (auto ended = ConstraintValidator(runner_).validate(index_, validation_)) return std::move(*ended);
  return runner_.record_applied(StepGuard::kClaim, Leftover::kResumes, db::since(started));
}

}  // namespace syzygy::applier
