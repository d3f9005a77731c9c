#include "client/cli/output/freshness.h"

#include <utility>

namespace syzygy::cli {

void Freshness::hear(const v1::Heartbeat& heartbeat) {
  const v1::Heartbeat before = std::exchange(last_, heartbeat);
  needs_reload_ = needs_reload_ || heartbeat.reload();
  if (!can_read()) lose("the daemon is not ready: " + heartbeat.not_ready());
  if (!before.store_epoch().empty() && before.store_epoch() != heartbeat.store_epoch()) {
    reporter_.warn("the daemon's store was emptied or replaced, so earlier targets, failures and pauses may be gone");
  }
  if (!heartbeat.store_warning().empty() && heartbeat.store_warning() != before.store_warning()) {
    reporter_.warn(heartbeat.store_warning());
  }
}

void Freshness::lose(const std::string& cause) {
  needs_reload_ = true;
  if (std::exchange(cause_, cause) != cause) reporter_.warn("the status is stale; " + cause);
}

void Freshness::confirm() {
  if (!can_read()) return;
  if (is_stale()) reporter_.info("the status is current again");
  cause_.clear();
  needs_reload_ = false;
}

}  // namespace syzygy::cli
