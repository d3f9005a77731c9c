#include "applier/backfill/pace.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace syzygy::applier {
namespace {

double seconds_of(Micros time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

BatchSize::BatchSize(BatchLimits limits, Duration aim)
    : limits_{std::min(limits.min, limits.max), limits.max},
      aim_(aim),
      size_(std::min({kFirst, 2 * limits.min, limits.max})) {}

void BatchSize::committed(Micros took, Duration round_trip) {
  const Micros worked = std::max(Micros{1}, took - Micros{round_trip});
  if (measuring_) {
    measure(*measuring_, worked, round_trip);
  } else if (needs_measuring(worked)) {
    measuring_ = Measurement{.slow_batch = worked};
  } else {
    if (fixed_) fixed_ = std::min(*fixed_, worked);
    resize(worked, round_trip);
  }
}

// A stall of the machine that passed for the fixed part would enlarge every later batch, so the fastest of several
// samples counts.
void BatchSize::measure(Measurement& measurement, Micros worked, Micros round_trip) {
  constexpr int kSamplesMax = 3;
  const Micros slow_batch = measurement.slow_batch;
  measurement.fastest_row = std::min(measurement.fastest_row, worked);
  if (measurement.fastest_row > aim_ && ++measurement.samples < kSamplesMax) return;
  const Micros per_row =
      std::max(Micros{0}, slow_batch - measurement.fastest_row) / static_cast<Micros::rep>(size_ - 1);
  fixed_ = std::clamp(measurement.fastest_row - per_row, Micros{0}, slow_batch);
  measuring_.reset();
  resize(slow_batch, round_trip);
}

// A batch that matches no row may skip the fixed part, so the measurement is repeated while the smallest batch is slow.
bool BatchSize::needs_measuring(Micros worked) const {
  constexpr std::uint64_t kSmall = 4 * kFirst;
  if (size_ == 1 || limits_.max <= kSmall) return false;
  if (!fixed_) return size_ <= kSmall && worked * 2 > aim_;
  return size_ <= limits_.min && worked - *fixed_ > std::max(aim_, *fixed_);
}

// The rows may take as long as the fixed part, so that it is at most half of all the work.
void BatchSize::resize(Micros worked, Micros round_trip) {
  const Micros fixed = fixed_.value_or(Micros{0});
  const Micros aim = std::max(aim_, fixed);
  const Micros on_rows = worked - fixed;
  if (on_rows * 2 < aim) {
    size_ *= 2;
  } else if (on_rows < aim) {
    size_ += size_ / 8 + 1;
  } else if (on_rows > aim * 5 / 4 + round_trip / 4) {  // a long round trip also varies more
    const std::uint64_t fitting = size_ * aim.count() / on_rows.count();
    size_ = std::max({fitting, size_ / 4, std::min(size_, limits_.min)});  // one stall of the machine says little
  }
  size_ = std::min(std::max(size_, std::min(size_ + 1, limits_.min)), limits_.max);
}

std::optional<Duration> BatchSize::time_max() const {
  constexpr int kOverrunFactor = 4;
  if (next() <= limits_.min) return std::nullopt;
  const Micros fixed = fixed_.value_or(Micros{0});
  return std::max(kOverrunMin, std::chrono::ceil<Duration>(kOverrunFactor * (fixed + std::max(aim_, fixed))));
}

void BatchSize::overran() {
  constexpr std::uint64_t kShrinkFactor = 8;
  size_ = std::max(limits_.min, size_ / kShrinkFactor);
}

void BatchSize::conflicted() {
  measuring_.reset();
  size_ = std::max<std::uint64_t>(1, size_ / 2);
}

void RateMeter::add(std::uint64_t amount, Micros took) {
  const double weight = std::exp(-seconds_of(took) / seconds_of(kWindow));
  amount_ = amount_ * weight + static_cast<double>(amount);
  seconds_ = seconds_ * weight + seconds_of(took);
}

std::uint64_t RateMeter::per_second() const {
  return seconds_ > 0 ? static_cast<std::uint64_t>(std::llround(amount_ / seconds_)) : 0;
}

void WalBudget::add(std::uint64_t bytes, Micros took) {
  if (!exceeded()) bytes_ = seconds_ = 0;
  bytes_ += static_cast<double>(bytes);
  seconds_ += seconds_of(took);
  debt_ =
      std::clamp(debt_ + static_cast<double>(bytes) - limit_ * seconds_of(took), 0.0, limit_ * seconds_of(kDebtMax));
}

bool asks_to_pause(std::string_view value) {
  double number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error == std::errc() && end == value.data() + value.size()) return number != 0;
  return !value.empty() && value != "f" && value != "false";
}

}  // namespace syzygy::applier
