// store_liveness.h - tracks store availability, so that a store outage does not expire leases.
//
// An outage of a shared store affects all daemons. A lane or daemon that made no call during it must not treat holders
// whose renewals failed elsewhere as dead. This class therefore records successful calls instead of failures: any gap
// between two of them may hide an outage of that length. All lanes of an engine report to one StoreLiveness and consult
// it before expiring a lease. Times come from Clock::boot(), which includes suspension. Thread-safe.
#pragma once

#include <algorithm>
#include <mutex>
#include <vector>

#include "base/time.h"

namespace syzygy::engine {

// A lease that may expire.
struct Lease {
  Instant until;
  Duration ttl{0};
  bool graced = false;  // it has already had its grace period
};

// Holders renew every third of their lease, so an outage of up to a third leaves another third for a retry. Below half
// a second, an outage is indistinguishable from a slow response.
constexpr Duration outage_survived(Duration ttl) { return std::max(ttl / 3, Duration{500}); }
// How often to probe the store in order to notice a longer outage, with a margin for the response.
constexpr Duration probe_interval(Duration ttl) { return outage_survived(ttl) * 3 / 4; }
// The lease may expire only if the store has been available since this time, which gave the holder time to retry.
constexpr Instant watched_from(const Lease& lease) { return lease.until - lease.ttl / 2; }

class StoreLiveness {
 public:
  // If the store is not `shared`, only one lane accesses each record and sees every failure itself, so gaps mean
  // nothing.
  explicit StoreLiveness(bool shared) : shared_(shared) {}

  // Records a successful call between the two times. Reading the store's clock does not count.
  void answered(Duration sent, Duration received);
  // Records that the store responded but rejected writes, and therefore renewals.
  void refused(Duration at);

  // Returns the time since which there has been no gap longer than `most`; `now` if the store may be unavailable.
  [[nodiscard]] Duration seen_since(Duration most, Duration now) const;
  // When the newest answered call was sent.
  [[nodiscard]] Duration last() const;

 private:
  struct Gap {
    Duration end;
    Duration length;
  };
  void note(Gap gap);

  const bool shared_;
  mutable std::mutex mutex_;  // guards what follows
  Duration last_ = kNever;
  // Oldest first. Each gap is longer than all later ones; shorter, older gaps are redundant.
  std::vector<Gap> gaps_;

  static constexpr Duration kNever = Duration::min() / 4;  // far before any time, and far from overflow
};

}  // namespace syzygy::engine
