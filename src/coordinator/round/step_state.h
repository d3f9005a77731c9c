// step_state.h - how far the round that holds the target has come, as far as the daemon can tell. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "round/round.h"

namespace syzygy::round {

enum class StepState : std::uint8_t {
  kApplied,
  kRunning,
  kImminent,  // it has not started, but may do so without another look at the gate
  kUnknown,   // its applier was lost
  kPending,   // it cannot start while the gate is closed
};

// REQUIRES: the round holds the target.
StepState state_of_step(const Record& record, const Round& holder, std::size_t index);

// The last step that the round's applier was allowed to start; nullopt if it has not asked.
std::optional<std::size_t> begun_step(const Record& record, const Round& holder);

}  // namespace syzygy::round
