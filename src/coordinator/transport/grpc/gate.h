// gate.h - counts open calls and streams, and decides whether new ones are served. Unrelated to the release gate.
//
// A call counts from the start of its handler until gRPC is done with it; idle connections and incomplete requests do
// not count. After close(), a new call must be refused but still counts, so that the refusal is delivered. Thread-safe.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

#include "base/time.h"

namespace syzygy::transport {

class Gate {
 public:
  // Returns false if the gate is closed and the call must be refused. Always pair it with one leave().
  bool enter();
  void leave();

  void close();
  // Waits until no call is open. Returns false on timeout.
  bool wait_empty(Duration timeout);

 private:
  std::mutex mutex_;
  std::condition_variable empty_;
  std::size_t open_ = 0;
  bool closed_ = false;
};

}  // namespace syzygy::transport
