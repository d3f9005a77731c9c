// target_gauges.h - counts the waiting parties, alerts (api/alerts.h) and silent instances of each target for /metrics.
//
// Called concurrently from engine threads. It blocks only on its own short lock.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "api/alerts.h"
#include "engine/engine.h"

namespace syzygy::daemon {

class TargetGauges {
 public:
  // Ignores a state that is older than the last one of its target.
  void see(const engine::TargetState& state);

  struct Totals {
    std::size_t waiting_parties = 0;  // processes in a round, excluding observers
    std::size_t indeterminate_targets = 0;
    std::size_t stuck_targets = 0;  // with the default patience
    std::size_t failed_targets = 0;
    std::size_t targets_requiring_action = 0;
    std::size_t incompatible_targets = 0;
    std::size_t targets_with_lost_store = 0;
    std::size_t rejected_regions = 0;
    std::size_t silent_instances = 0;
    Duration oldest_wait{0};
    Duration oldest_pending_post_deploy{0};  // beyond its hold
  };
  [[nodiscard]] Totals totals(Instant now) const;
  [[nodiscard]] std::map<TargetName, Totals> by_target(Instant now) const;

  // A silent instance can end without an event, so the caller must read these targets again from time to time.
  [[nodiscard]] std::vector<TargetName> with_silent_instances() const;

 private:
  struct Seen {
    std::string epoch;
    Revision revision;
    std::size_t waiting_parties = 0;
    std::size_t silent_instances = 0;
    bool indeterminate = false;
    bool requires_action = false;
    bool can_stall = false;
    std::vector<api::Alert> alerts;
  };

  static void add(const Seen& seen, Instant now, Totals& all);

  mutable std::mutex mutex_;
  std::map<TargetName, Seen> targets_;
};

}  // namespace syzygy::daemon
