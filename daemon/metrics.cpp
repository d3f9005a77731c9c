#include "daemon/metrics.h"

#include <prometheus/metric_family.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "daemon/build.h"

namespace syzygy::daemon {
namespace {

struct ActivityTotals {
  std::size_t unfinished = 0;
  std::size_t failed = 0;
  std::size_t held_targets = 0;
  std::size_t tenants_behind = 0;
  std::size_t failed_tenants = 0;
  Duration longest_without_worker{0};
};

void add_activity(const api::ActivityPage::Target& target, Instant now, ActivityTotals& totals) {
  if (!target.record.holds.empty()) ++totals.held_targets;
  if (const auto& tenants = target.record.tenants) {
    totals.tenants_behind += tenants->value.behind;
    totals.failed_tenants += tenants->value.failed;
  }
  for (const auto& entry : api::listed_backfills(target.record)) {
    if (!entry.value.background || entry.value.finished()) continue;
    ++totals.unfinished;
    if (entry.value.state == activity::State::kFailed) ++totals.failed;
    if (entry.value.state != activity::State::kQueued) continue;
    totals.longest_without_worker = std::max(totals.longest_without_worker, now - entry.since);
  }
}

// Gauges with the label `target`. A healthy target has no series, so that their number follows the alerts.
class TargetSeries {
 public:
  // Declares every family, also for a daemon without targets.
  TargetSeries() {
    add("", TargetGauges::Totals{});
    add("", ActivityTotals{});
  }

  void add(const std::string& target, const TargetGauges::Totals& of) {
    add(target, "indeterminate", "1 until an operator resolves an unknown outcome.", of.indeterminate_targets);
    add(target, "incompatible", "1 while a release runs that is incompatible with the schema.",
        of.incompatible_targets);
    add(target, "stuck", "1 while the target counts in syzygy_stuck_targets.", of.stuck_targets);
    add(target, "failed", "1 while the target counts in syzygy_failed_targets.", of.failed_targets);
    add(target, "action_required", "1 while the target is red, as after a timeout or a long lock wait.",
        of.targets_requiring_action);
    add(target, "store_lost",
        "1 for 24 hours after the store was lost or restored, or until an operator pauses or resumes.",
        of.targets_with_lost_store);
    add(target, "rejected_regions", "Regions whose sidecar reports are being rejected.", of.rejected_regions);
    add(target, "silent_instances", "Instances that stopped reporting and may still be running.", of.silent_instances);
    add(target, "wait_seconds", "Longest current wait of a party, excluding holds and pauses.", of.oldest_wait);
    add(target, "pending_post_deploy_seconds",
        "How long a post-deploy migration with a vote has been pending beyond its hold.",
        of.oldest_pending_post_deploy);
  }

  void add(const std::string& target, const ActivityTotals& of) {
    add(target, "failed_backfills", "Background backfills that have failed.", of.failed);
    add(target, "backfill_without_worker_seconds", "Longest time that a background backfill has had no worker.",
        of.longest_without_worker);
    add(target, "tenants_behind", "Tenants that the last run has yet to migrate, including the failed.",
        of.tenants_behind);
    add(target, "failed_tenants", "Tenants in which the last run failed.", of.failed_tenants);
  }

  void append_to(std::vector<prometheus::MetricFamily>& families) && {
    for (auto& [name, family] : families_) families.push_back(std::move(family));
  }

 private:
  static double value_of(std::size_t count) { return static_cast<double>(count); }
  static double value_of(Duration time) { return std::chrono::duration<double>(time).count(); }

  void add(const std::string& target, const std::string& name, const char* help, auto value) {
    const auto [family, is_new] = families_.try_emplace(name);
    if (is_new) family->second = {"syzygy_target_" + name, help, prometheus::MetricType::Gauge, {}};
    if (value_of(value) <= 0) return;
    prometheus::ClientMetric& metric = family->second.metric.emplace_back();
    metric.gauge.value = value_of(value);
    metric.label = {{"target", target}};
  }

  std::map<std::string, prometheus::MetricFamily> families_;
};

class Metrics final : public prometheus::Collectable {
 public:
  Metrics(const transport::GrpcServer& grpc, std::shared_ptr<const transport::Connections> connections,
          const TargetGauges& targets, const api::ActivityKeeper& keeper,
          const std::atomic<std::int64_t>& certificate_ends_at, const notify::Notifier& notifier)
      : grpc_(grpc),
        connections_(std::move(connections)),
        targets_(targets),
        keeper_(keeper),
        certificate_ends_at_(certificate_ends_at),
        notifier_(notifier) {}

  [[nodiscard]] std::vector<prometheus::MetricFamily> Collect() const override {
    using prometheus::MetricType;
    const transport::GrpcStats stats = grpc_.stats();
    std::vector<prometheus::MetricFamily> families;
    const auto add = [&](std::string name, std::string help, MetricType type, double value) -> auto& {
      prometheus::ClientMetric metric;
      (type == MetricType::Counter ? metric.counter.value : metric.gauge.value) = value;
      families.push_back({std::move(name), std::move(help), type, {std::move(metric)}});
      return families.back().metric.front();
    };
    add("syzygy_grpc_calls_total", "Unary gRPC calls received.", MetricType::Counter, static_cast<double>(stats.calls));
    add("syzygy_grpc_streams", "Open gRPC streams.", MetricType::Gauge, static_cast<double>(stats.streams));
    add("syzygy_grpc_parked", "gRPC calls and streams that are waiting.", MetricType::Gauge,
        static_cast<double>(stats.parked));
    add("syzygy_grpc_gaps_total", "Updates dropped for slow gRPC readers.", MetricType::Counter,
        static_cast<double>(stats.gaps));
    add("syzygy_connections", "Open connections, both ports.", MetricType::Gauge,
        static_cast<double>(connections_->open()));
    add("syzygy_connections_max", "Maximum number of open connections.", MetricType::Gauge,
        static_cast<double>(connections_->max()));
    add("syzygy_connections_refused_total", "Connections refused at the limit.", MetricType::Counter,
        static_cast<double>(connections_->refused()));
    const auto now = std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch());
    const TargetGauges::Totals totals = targets_.totals(Instant{now.count()});
    add("syzygy_oldest_wait_seconds",
        "Longest current wait of a party, excluding holds and pauses; 0 if there is none.", MetricType::Gauge,
        std::chrono::duration<double>(totals.oldest_wait).count());
    add("syzygy_waiting_parties", "Processes waiting in a round, excluding observers.", MetricType::Gauge,
        static_cast<double>(totals.waiting_parties));
    add("syzygy_indeterminate_targets", "Targets blocked until an operator resolves an unknown outcome.",
        MetricType::Gauge, static_cast<double>(totals.indeterminate_targets));
    add("syzygy_stuck_targets",
        "Targets with expired votes, with conflicting votes for 15 minutes, or with a ready migration that no run has "
        "applied for 2 hours.",
        MetricType::Gauge, static_cast<double>(totals.stuck_targets));
    add("syzygy_failed_targets",
        "Targets with a failed migration that was not retried successfully, withdrawn or aborted.", MetricType::Gauge,
        static_cast<double>(totals.failed_targets));
    add("syzygy_oldest_pending_post_deploy_seconds",
        "Longest time that a post-deploy migration with a vote has been pending beyond its hold; 0 if there is none.",
        MetricType::Gauge, std::chrono::duration<double>(totals.oldest_pending_post_deploy).count());
    add("syzygy_incompatible_targets", "Targets with a running release that is incompatible with the schema.",
        MetricType::Gauge, static_cast<double>(totals.incompatible_targets));
    add("syzygy_rejected_regions", "Regions whose sidecar reports are being rejected, summed over all targets.",
        MetricType::Gauge, static_cast<double>(totals.rejected_regions));
    add("syzygy_silent_instances", "Instances that stopped reporting and may still be running.", MetricType::Gauge,
        static_cast<double>(totals.silent_instances));
    TargetSeries series;
    for (const auto& [target, its] : targets_.by_target(Instant{now.count()})) series.add(target.value, its);
    const api::ActivityPage page =
        keeper_.list("", std::numeric_limits<std::size_t>::max(), [](const std::string&) { return true; });
    ActivityTotals reported;
    for (const api::ActivityPage::Target& target : page.targets) {
      ActivityTotals its;
      add_activity(target, page.now, its);
      add_activity(target, page.now, reported);
      series.add(target.name, its);
    }
    std::move(series).append_to(families);
    add("syzygy_unfinished_backfills", "Background backfills that are queued, running, paused or failed.",
        MetricType::Gauge, static_cast<double>(reported.unfinished));
    add("syzygy_failed_backfills", "Background backfills that have failed.", MetricType::Gauge,
        static_cast<double>(reported.failed));
    add("syzygy_oldest_backfill_without_worker_seconds",
        "Longest time that a background backfill has had no worker, excluding pauses; 0 if there is none.",
        MetricType::Gauge, std::chrono::duration<double>(reported.longest_without_worker).count());
    add("syzygy_targets_held_by_usage",
        "Targets with a migration that --unused-for holds, or held within the last hour.", MetricType::Gauge,
        static_cast<double>(reported.held_targets));
    add("syzygy_notifications_sent_total", "Notifications delivered.", MetricType::Counter,
        static_cast<double>(notifier_.sent()));
    add("syzygy_notifications_failed_total", "Notifications that could not be delivered; see the log.",
        MetricType::Counter, static_cast<double>(notifier_.failed()));
    if (const std::int64_t ends = certificate_ends_at_.load(); ends != 0) {
      add("syzygy_certificate_expiry_timestamp_seconds", "Expiry time of the TLS certificate, in Unix time.",
          MetricType::Gauge, static_cast<double>(ends));
    }
    add("syzygy_build_info", "Version and commit of the daemon; always 1.", MetricType::Gauge, 1).label = {
        {"version", version()}, {"commit", commit()}};
    return families;
  }

 private:
  const transport::GrpcServer& grpc_;
  std::shared_ptr<const transport::Connections> connections_;
  const TargetGauges& targets_;
  const api::ActivityKeeper& keeper_;
  const std::atomic<std::int64_t>& certificate_ends_at_;
  const notify::Notifier& notifier_;
};

}  // namespace

std::shared_ptr<prometheus::Collectable> make_metrics(const transport::GrpcServer& grpc,
                                                      std::shared_ptr<const transport::Connections> connections,
                                                      const TargetGauges& targets, const api::ActivityKeeper& keeper,
                                                      const std::atomic<std::int64_t>& certificate_ends_at,
                                                      const notify::Notifier& notifier) {
  return std::make_shared<Metrics>(grpc, std::move(connections), targets, keeper, certificate_ends_at, notifier);
}

}  // namespace syzygy::daemon
