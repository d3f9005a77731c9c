// server_clock.h - estimates a store server's time from its responses, which saves a round trip for now().
//
// Each response of a shared store carries the server's time. Between responses, the estimate advances with the local
// boot clock, which also counts during suspend and drifts far less than a millisecond within kFresh. After that, the
// caller must query the server. A jump of the server's clock is seen in the next response. Threads: any.
#pragma once

#include <mutex>
#include <optional>

#include "base/time.h"

namespace syzygy::store {

class ServerClock {
 public:
  // Longer than the poll interval (2 s), so polling keeps the reading fresh.
  static constexpr Duration kFresh{3'000};
  // A reading can be wrong by half its round trip, so slower responses are ignored.
  static constexpr Duration kRoundTripMax{100};

  // The local time since boot, including suspend.
  static Duration boot();

  // Records that the server read `server` between the boot() times `sent` and `received`.
  void learn(Instant server, Duration sent, Duration received);

  // Nullopt if there is no reading within kFresh.
  [[nodiscard]] std::optional<Instant> now() const;

 private:
  struct Reading {
    Instant server;
    Duration boot;
  };
  mutable std::mutex mutex_;
  std::optional<Reading> reading_;
};

}  // namespace syzygy::store
