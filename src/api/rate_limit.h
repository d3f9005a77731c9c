// rate_limit.h - admits at most a given number of events in each second of the steady clock. Thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <mutex>
#include <utility>

namespace syzygy::api {

class RateLimit {
 public:
  explicit RateLimit(std::size_t per_second) : per_second_(per_second) {}

  bool admit(std::chrono::steady_clock::time_point now) {
    const auto second = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch());
    const std::lock_guard lock(mutex_);
    if (std::exchange(second_, second) != second) admitted_ = 0;
    return ++admitted_ <= per_second_;
  }

 private:
  const std::size_t per_second_;
  std::mutex mutex_;
  std::chrono::seconds second_{0};
  std::size_t admitted_ = 0;
};

}  // namespace syzygy::api
