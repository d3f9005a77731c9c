// backfill_metrics.h - the series of /metrics that describe one backfill each. They name targets, so they are built for
// each request from what its caller may see. Pure.
#pragma once

#include <prometheus/collectable.h>

#include <memory>

#include "api/activity_keeper.h"

namespace syzygy::http {

// A family without any series is omitted.
std::shared_ptr<prometheus::Collectable> backfill_metrics(api::ActivityPage page);

}  // namespace syzygy::http
