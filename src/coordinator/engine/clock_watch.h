// clock_watch.h - detects when lease expiry is unreliable: the store's clock stepped relative to this machine's, or the
// process or machine was paused and did not read renewals in time. Pure: the caller supplies both times.
#pragma once

#include <chrono>
#include <cstdlib>
#include <optional>

#include "base/time.h"

namespace syzygy::engine {

class ClockWatch {
 public:
  // A larger difference is a step or a pause. It is far above slewing and scheduling delays, and far below a lease.
  static constexpr Duration kTolerance{1'000};

  // Takes simultaneous readings of two clocks. Returns true if their offset jumped since the previous call.
  bool stepped(Duration one, Duration other) {
    const Duration offset = one - other;
    const bool step = offset_ && std::chrono::abs(offset - *offset_) > kTolerance;
    offset_ = offset;
    return step;
  }

 private:
  std::optional<Duration> offset_;
};

}  // namespace syzygy::engine
