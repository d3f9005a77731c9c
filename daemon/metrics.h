// metrics.h - process metrics for /metrics: gRPC, connections, alerts, notifications and build. Thread-safe.
#pragma once

#include <prometheus/collectable.h>

#include <atomic>
#include <cstdint>
#include <memory>

#include "api/activity_keeper.h"
#include "daemon/target_gauges.h"
#include "notify/notifier.h"
#include "transport/connections.h"
#include "transport/grpc/server.h"

namespace syzygy::daemon {

// All arguments must outlive the result, so stop the HTTP server first. `certificate_ends_at` is in Unix time; 0 means
// no certificate.
std::shared_ptr<prometheus::Collectable> make_metrics(const transport::GrpcServer& grpc,
                                                      std::shared_ptr<const transport::Connections> connections,
                                                      const TargetGauges& targets, const api::ActivityKeeper& keeper,
                                                      const std::atomic<std::int64_t>& certificate_ends_at,
                                                      const notify::Notifier& notifier);

}  // namespace syzygy::daemon
