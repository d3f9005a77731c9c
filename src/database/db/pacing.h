// pacing.h - interruptible, bounded waits, and the jitter of retry delays.
//
// Waits use the monotonic clock that excludes suspend, because a machine that slept has not waited. This is the only
// source of random numbers in this folder.
#pragma once

#include <chrono>
#include <stop_token>
#include <string>

#include "base/backoff.h"
#include "base/time.h"

namespace syzygy::db {

using Steady = std::chrono::steady_clock;

// False if it was stopped early.
bool pause(Duration time, const std::stop_token& stop);

class Deadline {
 public:
  explicit Deadline(Duration from_now);
  [[nodiscard]] bool over() const { return Steady::now() >= at_; }
  [[nodiscard]] Duration left() const;

 private:
  Steady::time_point at_;
};

// Uniform in [0, 1), for Backoff::pause().
double chance();

std::string random_hex(int digits);

inline Duration since(Steady::time_point start) { return std::chrono::duration_cast<Duration>(Steady::now() - start); }

}  // namespace syzygy::db
