#include "db/table_locks.h"

#include <algorithm>
#include <utility>

namespace syzygy::db {
namespace {

constexpr Duration kFirstWait{5};
constexpr Duration kShortWait{20};     // too short to be noticed
constexpr int kShortWaits = 6;         // before longer ones are tried
constexpr Duration kBusyMax{2'000};    // of polling a table that is never free
constexpr Duration kQuickPause{10};    // while the holders may be short transactions
constexpr Duration kSteadyPause{100};  // while a long transaction holds the lock

}  // namespace

bool blocks_others(const LockRequest& request) {
  return std::ranges::any_of(request.wanted, [](const auto& wanted) { return is_blocking(wanted.lock.mode); });
}

std::optional<Duration> Approach::observe(Duration now, const std::vector<std::string>& holders) {
  std::map<std::string, Duration> still;
  Duration longest{0};
  for (const std::string& holder : holders) {
    const auto known = since_.find(holder);
    const Duration since = known == since_.end() ? now : known->second;
    still.emplace(holder, since);
    longest = std::max(longest, now - since);
  }
  since_ = std::move(still);
  const bool first = !std::exchange(observed_, true);
  long_holder_ = longest >= lock_timeout_;
  if (long_holder_) {  // waiting in the queue would time out
    refusals_ = 0;
    busy_since_.reset();
    return std::nullopt;
  }
  if (since_.empty() || (longest.count() == 0 && !first)) {  // new holders will probably finish as quickly
    busy_since_.reset();
    return wait();
  }
  if (!busy_since_) busy_since_ = now;
  if (now - *busy_since_ < kBusyMax) return std::nullopt;
  // Short transactions overlap without a gap. Only waiting in the queue gets the lock, and each of them ends in time.
  return std::max(wait(), std::min(lock_timeout_, longest * 2));
}

Duration Approach::wait() const {
  if (refusals_ < kShortWaits) return std::min({lock_timeout_, kShortWait, kFirstWait * (1 << std::min(refusals_, 4))});
  return std::min(lock_timeout_, kShortWait * (1 << std::min(refusals_ - kShortWaits + 1, 10)));
}

Duration Approach::pause() const { return long_holder_ ? kSteadyPause : kQuickPause; }

}  // namespace syzygy::db
