// pace.h - how large a backfill's batches are, how fast it goes, and when it has written too much. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"

namespace syzygy::applier {

using Micros = std::chrono::microseconds;

// In rows or pages.
struct BatchLimits {
  std::uint64_t min = 1;  // for a batch that is merely slow; smaller ones are mostly overhead
  std::uint64_t max = 1;
};

// Adapts the size of a batch to the time for which it may keep rows locked.
//
// A batch costs a fixed part, such as planning or the scan of another table, and a part per row. Only the second
// shrinks with the batch. If a small batch is slow, batches of a single row tell the two apart.
class BatchSize {
 public:
  static constexpr std::uint64_t kFirst = 16;
  static constexpr Duration kOverrunMin{100};  // so that a stall of the machine rarely cancels a batch

  BatchSize(BatchLimits limits, Duration aim);

  [[nodiscard]] std::uint64_t next() const { return measuring_ ? 1 : size_; }
  // `took` includes one round trip, which is no shorter for a smaller batch.
  void committed(Micros took, Duration round_trip);
  // After this time the next batch should be cancelled, because a smaller one would be faster. nullopt: none would.
  [[nodiscard]] std::optional<Duration> time_max() const;
  // It was cancelled at time_max().
  void overran();
  // It met a locked row. A smaller batch blocks fewer others while it waits.
  void conflicted();

 private:
  struct Measurement {
    Micros slow_batch;
    Micros fastest_row = Micros::max();
    int samples = 0;
  };

  void measure(Measurement& measurement, Micros worked, Micros round_trip);
  [[nodiscard]] bool needs_measuring(Micros worked) const;
  void resize(Micros worked, Micros round_trip);

  BatchLimits limits_;
  Micros aim_;
  std::uint64_t size_;
  std::optional<Measurement> measuring_;
  std::optional<Micros> fixed_;  // never more than the fastest batch since it was measured
};

// An average that follows about the last kWindow, including the time spent waiting.
class RateMeter {
 public:
  static constexpr Duration kWindow{30'000};

  void add(std::uint64_t amount, Micros took);
  [[nodiscard]] std::uint64_t per_second() const;

 private:
  double amount_ = 0;
  double seconds_ = 0;
};

// A leaky bucket, so that a burst is followed by the pause that brings the average down to the limit.
class WalBudget {
 public:
  static constexpr Duration kDebtMax{60'000};  // the longest pause once the rate is below the limit again

  explicit WalBudget(std::uint64_t bytes_per_second) : limit_(static_cast<double>(bytes_per_second)) {}

  void add(std::uint64_t bytes, Micros took);
  [[nodiscard]] bool exceeded() const { return debt_ > 0; }
  // In bytes per second, since the limit was exceeded.
  [[nodiscard]] double rate() const { return seconds_ > 0 ? bytes_ / seconds_ : 0; }

 private:
  double limit_;
  double debt_ = 0;
  double bytes_ = 0;
  double seconds_ = 0;
};

// Whether the first value that --pause-when returned means "pause". NULL is empty.
bool asks_to_pause(std::string_view value);

}  // namespace syzygy::applier
