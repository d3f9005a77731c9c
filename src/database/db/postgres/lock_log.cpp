#include "db/postgres/lock_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "db/postgres/reading.h"

namespace syzygy::db {

void LockLog::add(const migration::JsonValue& result) {
  const std::uint64_t taken_at = std::max(last_reading_, reading::number(reading::member(result, "began")));
  last_reading_ = reading::number(reading::member(result, "at"));
  std::map<Hold, std::uint64_t> current;
  for (const migration::JsonValue& lock : reading::member(result, "locks")) {
    const auto& names = BlockingLock::kModeNames;
    const auto mode = std::ranges::find(names, reading::element(lock, 1).text()) - names.begin();
    if (mode == std::ssize(names)) continue;
    const Hold hold{reading::number(reading::element(lock, 0)), static_cast<BlockingLock::Mode>(mode),
                    std::string(reading::element(lock, 2).text())};
    current.insert(*held_since_.try_emplace(hold, taken_at).first);
  }
  extend_holds(last_reading_);
  held_since_ = std::move(current);
}

void LockLog::extend_holds(std::uint64_t until) {
  for (const auto& [hold, from] : held_since_) {
    const std::chrono::microseconds time(until - std::min(from, until));
    locks_[std::get<RelationId>(hold)].add({std::get<BlockingLock::Mode>(hold), std::chrono::ceil<Duration>(time)});
  }
}

}  // namespace syzygy::db
