#include "history/backfill_record.h"

#include <algorithm>
#include <array>

namespace syzygy::history {

BackfillState BackfillRecord::state() const {
  if (complete) return BackfillState::kComplete;
  if (control == BackfillControl::kCancel) return BackfillState::kCancelled;
  if (control == BackfillControl::kPause) return BackfillState::kPaused;
  if (!has_worker()) return error.empty() ? BackfillState::kQueued : BackfillState::kFailed;
  return throttle.by == activity::Throttle::kNone ? BackfillState::kRunning : BackfillState::kThrottled;
}

double BackfillRecord::percent() const {
  constexpr std::uint64_t kTenthsMax = 999;
  if (complete) return 100;
  return static_cast<double>(std::min(kTenthsMax, done * 1'000 / std::max<std::uint64_t>(total, 1))) / 10;
}

std::optional<Duration> BackfillRecord::time_left() const {
  if (complete || rate == 0 || done >= total) return std::nullopt;
  return Duration{static_cast<Duration::rep>((total - done) * 1'000 / rate)};
}

migration::IncompleteBackfill BackfillRecord::for_planner() const {
  return {step,         statement, key, background, done > 0 || !position.empty(), control == BackfillControl::kCancel,
          edit_accepted};
}

std::string_view to_string(BackfillState state) {
  constexpr std::array<std::string_view, 7> kNames = {"queued", "running",   "throttled", "paused",
                                                      "failed", "cancelled", "complete"};
  return kNames.at(static_cast<std::size_t>(state));
}

std::string_view to_string(BackfillControl control) {
  constexpr std::array<std::string_view, 3> kNames = {"run", "pause", "cancel"};
  return kNames.at(static_cast<std::size_t>(control));
}

std::string_view throttle_name(activity::Throttle by) {
  constexpr std::array<std::string_view, 7> kNames = {"", "replica_lag", "wal_rate", "query", "lock", "round", "other"};
  return kNames.at(static_cast<std::size_t>(by));
}

}  // namespace syzygy::history
