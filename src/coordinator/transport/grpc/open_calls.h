// open_calls.h - counts open calls and streams, and decides whether new ones are served.
//
// A call counts from the start of its handler until gRPC is done with it; idle connections and incomplete requests do
// not count. After close(), a new call must be refused but still counts, so that the refusal is delivered. Thread-safe.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

#include "base/time.h"

namespace syzygy::transport {

class OpenCalls {
 public:
  // Returns false after close(): the call must be refused. Always pair it with one leave().
  bool enter() {
    const std::lock_guard lock(mutex_);
    ++open_;
    return !closed_;
  }

  void leave() {
    // Notify under the lock, because the waiter may destroy this object as soon as no call is open.
    const std::lock_guard lock(mutex_);
    if (--open_ == 0) empty_.notify_all();
  }

  void close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }

  // Waits until no call is open. Returns false on timeout.
  bool wait_empty(Duration timeout) {
    std::unique_lock lock(mutex_);
    return empty_.wait_for(lock, timeout, [&] { return open_ == 0; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable empty_;
  std::size_t open_ = 0;
  bool closed_ = false;
};

}  // namespace syzygy::transport
