// boot_clock.h - the clock by which a client counts leases and its own deadlines: CLOCK_BOOTTIME, in milliseconds.
//
// It is monotonic and advances during suspend, so a laptop or VM that resumes sees that its lease has expired.
// BootTime::max() means "never". Use Waker (waker.h) to wait on it.
#pragma once

#include <chrono>
#include <cstdint>

namespace syzygy {

struct BootClock {
  using duration = std::chrono::milliseconds;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<BootClock>;
  static constexpr bool is_steady = true;

  static time_point now() noexcept;
};

using BootTime = BootClock::time_point;

// `at` + `d`, saturating at "never".
inline BootTime plus(BootTime at, std::chrono::milliseconds d) {
  return BootTime::max() - at < d ? BootTime::max() : at + d;
}

}  // namespace syzygy
