// rate_limit.h - admits a limited number of events in each second of the steady clock. Thread-safe.
//
// Each key has a small share, so that one busy key cannot crowd out the others.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace syzygy::api {

class RateLimit {
 public:
  RateLimit(std::size_t in_all, std::size_t per_key) : in_all_(in_all), per_key_(per_key) {}

  bool admit(const std::string& key, std::chrono::steady_clock::time_point now) {
    const auto second = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch());
    const std::lock_guard lock(mutex_);
    if (std::exchange(second_, second) != second) {
      admitted_ = 0;
      by_key_.clear();
    }
    if (admitted_ >= in_all_ || ++by_key_[key] > per_key_) return false;
    ++admitted_;
    return true;
  }

 private:
  const std::size_t in_all_;
  const std::size_t per_key_;
  std::mutex mutex_;
  std::chrono::seconds second_{0};
  std::size_t admitted_ = 0;
  std::map<std::string, std::size_t> by_key_;  // at most `in_all_` entries
};

}  // namespace syzygy::api
