// refusal.h - remembers for a short time why the last commit was rejected, so that the whole daemon knows that its
// store is not writable, whether the engine or the audit log tried to write. Threads: any.
#pragma once

#include <algorithm>
#include <chrono>
#include <mutex>
#include <string>
#include <vector>

#include "store/store.h"

namespace syzygy::store {

class Refusal {
 public:
  void note(const Result<std::vector<CommitResult>>& of_a_commit) {
    const std::lock_guard lock(mutex_);
    if (of_a_commit) {
      const bool wrote =
          std::ranges::find(*of_a_commit, CommitOutcome::kCommitted, &CommitResult::outcome) != of_a_commit->end();
      if (wrote) why_.clear();
    } else if (takes_no_writes(of_a_commit.error())) {
      why_ = of_a_commit.error().message;
      until_ = std::chrono::steady_clock::now() + kHolds;
    }
  }

  // Empty if no write was rejected recently.
  [[nodiscard]] std::string why() const {
    const std::lock_guard lock(mutex_);
    return std::chrono::steady_clock::now() < until_ ? why_ : std::string();
  }

 private:
  static constexpr std::chrono::seconds kHolds{10};  // expires, because an idle daemon would not see a recovery
  mutable std::mutex mutex_;
  std::string why_;
  std::chrono::steady_clock::time_point until_;
};

}  // namespace syzygy::store
