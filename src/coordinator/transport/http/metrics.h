// metrics.h - renders /metrics in Prometheus text format: engine statistics, HTTP counters and other collectables. A
// test checks that docs/metrics.md lists every family. Thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "access/identity.h"
#include "engine/engine.h"
#include "transport/http/counters.h"

namespace prometheus {
class Collectable;
}

namespace syzygy::http {

struct Measured {
  const engine::Stats& stats;
  const engine::Health& health;
  const Counters& counters;
  const std::vector<std::shared_ptr<prometheus::Collectable>>& collectables;
  access::IdentityPtr reader = {};  // gets only the series whose label `target` it has access to
};

std::string metrics_text(const Measured& measured);

}  // namespace syzygy::http
