// stop.h - asks a running client to stop, from a signal handler or another thread.
//
// request() is async-signal-safe and may be called repeatedly. A StopSource must outlive everything that uses it, and
// cannot be reset.
#pragma once

#include <atomic>

namespace syzygy {

class StopSource {
 public:
  StopSource();  // throws std::system_error where the process has no descriptor left
  ~StopSource();
  StopSource(const StopSource&) = delete;
  StopSource& operator=(const StopSource&) = delete;

  // `signal` determines the exit code (128 + signal) and must not be 0. The first one is kept.
  void request(int signal) noexcept;
  // 0 until requested, then the first signal.
  [[nodiscard]] int signal() const noexcept { return signal_.load(std::memory_order_acquire); }
  // Stays readable once a stop is requested.
  [[nodiscard]] int fd() const noexcept { return fd_; }

  // A source on which no stop is ever requested. It has no descriptor, so it exists on every platform.
  static const StopSource& never() {
    static const StopSource* const kNever = new StopSource(-1);
    return *kNever;
  }

 private:
  explicit StopSource(int fd) noexcept : fd_(fd) {}

  std::atomic<int> signal_{0};
  int fd_;
};

}  // namespace syzygy
