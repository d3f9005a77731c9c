#include "applier/backfill/pace.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace syzygy::migration {
namespace {

double seconds_of(Micros time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

BatchSize::BatchSize(BatchLimits limits, Duration aim)
    : limits_{std::min(limits.min, limits.max), limits.max}, aim_(aim), size_(std::min(kFirst, limits.max)) {}

void BatchSize::committed(Micros took, Duration round_trip) {
  const Micros worked = std::max(Micros{1}, took - Micros{round_trip});
  if (worked * 2 < aim_) {
    size_ *= 2;
  } else if (worked < aim_) {
    size_ += size_ / 8 + 1;
  } else if (worked > aim_ * 5 / 4 + Micros{round_trip} / 4) {  // a long round trip also varies more
    const std::uint64_t fitting = size_ * aim_.count() / worked.count();
    size_ = std::max({fitting, size_ / 4, std::min(size_, limits_.min)});  // one stall of the machine says little
  }
  size_ = std::min(std::max(size_, std::min(size_ + 1, limits_.min)), limits_.max);
}

void BatchSize::conflicted() { size_ = std::max<std::uint64_t>(1, size_ / 2); }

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

}  // namespace syzygy::migration
