#include "transport/http/backfill_metrics.h"

#include <prometheus/metric_family.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

namespace syzygy::http {
namespace {

// Indexed by activity::State and activity::Throttle.
constexpr std::array kBackfillStateLabels = {"", "queued", "running", "paused", "failed", "done", "cancelled"};
constexpr std::array kThrottleLabels = {"", "replica_lag", "wal_rate", "query", "lock", "migration", "other"};

class BackfillMetrics final : public prometheus::Collectable {
 public:
  explicit BackfillMetrics(api::ActivityPage page) : page_(std::move(page)) {}

  [[nodiscard]] std::vector<prometheus::MetricFamily> Collect() const override {
    const auto family = [](const char* name, const char* help) {
      return prometheus::MetricFamily{name, help, prometheus::MetricType::Gauge, {}};
    };
    auto state = family("syzygy_backfill_state", "1 for the backfill's current state.");
    auto progress = family("syzygy_backfill_progress_ratio", "Estimated progress, from 0 to 1.");
    auto rows = family("syzygy_backfill_rows", "Rows processed so far.");
    auto rate = family("syzygy_backfill_rows_per_second", "Recent rate; 0 unless the backfill is running.");
    auto remaining = family("syzygy_backfill_remaining_seconds", "Estimated working time that is left.");
    auto throttled = family("syzygy_backfill_throttled", "1 for the signal that makes the worker wait.");
    for (const api::ActivityPage::Target& target : page_.targets) {
      for (const auto& entry : api::listed_backfills(target.record)) {
        const activity::Backfill& backfill = entry.value;
        const auto add = [&](prometheus::MetricFamily& to, double value) -> auto& {
          prometheus::ClientMetric& metric = to.metric.emplace_back();
          metric.gauge.value = value;
          metric.label = {{"target", target.name}, {"migration", backfill.id}};
          return metric.label;
        };
        add(state, 1).push_back({"state", kBackfillStateLabels[static_cast<std::size_t>(backfill.state)]});
        add(progress, backfill.percent / 100);
        add(rows, static_cast<double>(backfill.rows));
        add(rate, backfill.rows_per_second);
        if (backfill.remaining) add(remaining, std::chrono::duration<double>(*backfill.remaining).count());
        if (backfill.throttle != activity::Throttle::kNone) {
          add(throttled, 1).push_back({"reason", kThrottleLabels[static_cast<std::size_t>(backfill.throttle)]});
        }
      }
    }
    std::vector<prometheus::MetricFamily> families;
    for (prometheus::MetricFamily* one : {&state, &progress, &rows, &rate, &remaining, &throttled}) {
      if (!one->metric.empty()) families.push_back(std::move(*one));
    }
    return families;
  }

 private:
  const api::ActivityPage page_;
};

}  // namespace

std::shared_ptr<prometheus::Collectable> backfill_metrics(api::ActivityPage page) {
  return std::make_shared<BackfillMetrics>(std::move(page));
}

}  // namespace syzygy::http
