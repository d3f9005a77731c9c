// clock.h - the engine's local clock: the machine's, unless the engine's creator supplies another.
//
// Leases use the store's time (Store::now). This clock times waits, polls and retries; the difference between the two
// reveals a clock step. Thread-safe.
#pragma once

#include <chrono>

#include "base/time.h"

namespace syzygy::engine {

using Steady = std::chrono::steady_clock::time_point;

class Clock {
 public:
  virtual ~Clock() = default;
  // Monotonic. Stops while the machine is suspended.
  [[nodiscard]] virtual Steady steady() const = 0;
  // Time since boot, including suspension.
  [[nodiscard]] virtual Duration boot() const = 0;
};

const Clock& machine_clock();

}  // namespace syzygy::engine
