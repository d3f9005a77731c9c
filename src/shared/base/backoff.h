// backoff.h - retry delays: exponential, jittered and bounded. The caller supplies the randomness.
#pragma once

#include <algorithm>
#include <optional>

#include "base/time.h"

namespace syzygy {

class Backoff {
 public:
  Backoff(Duration first, Duration max) : first_(first), max_(max), next_(first) {}

  // `chance` is uniform in [0, 1). Half of the delay is random, so that clients that lost the same daemon do not retry
  // together. `wanted`, the delay that the daemon asked for, is a minimum.
  Duration pause(double chance, std::optional<Duration> wanted = std::nullopt) {
    const auto half = next_ / 2;
    const auto drawn = half + Duration(static_cast<Duration::rep>(static_cast<double>(next_.count()) / 2 * chance));
    next_ = std::min(next_ * 2, max_);
    return std::max(drawn, wanted.value_or(Duration{0}));
  }
  void reset() { next_ = first_; }

 private:
  Duration first_;
  Duration max_;
  Duration next_;
};

}  // namespace syzygy
