#include "round/step_state.h"

#include <algorithm>

namespace syzygy::round {

std::optional<std::size_t> begun_step(const Record& record, const Round& holder) {
  const Annex& annex = record.annex;
  const bool asks = holder.last_run && annex.asking != Token{} && holder.last_run->token == annex.asking;
  return asks && annex.begun_step < holder.plan.steps.size() ? std::optional(annex.begun_step) : std::nullopt;
}

StepState state_of_step(const Record& record, const Round& holder, std::size_t index) {
  if (!holder.last_run) return StepState::kImminent;
  const std::optional<std::size_t> begun = begun_step(record, holder);
  // The progress also covers steps that are not gated, and those of an applier that does not ask before its steps.
  std::size_t reached = begun.value_or(0);
  if (holder.progress) reached = std::max<std::size_t>(reached, holder.progress->step_index);
  if (holder.grant) reached = std::max(reached, holder.grant->from_step);
  if (index < reached) return StepState::kApplied;
  if (index > reached && begun) return StepState::kPending;
  if (holder.state != State::kApplying) return StepState::kUnknown;
  return index == reached ? StepState::kRunning : StepState::kImminent;
}

}  // namespace syzygy::round
