#include "workload/monitor.h"

#include <algorithm>
#include <utility>

#include "db/pacing.h"

namespace syzygy::workload {

Result<std::unique_ptr<UsageMonitor>> UsageMonitor::start(const std::string& url, db::TargetOptions options,
                                                          Duration window) {
  std::stop_source stop;
  const std::stop_callback quits(options.quit, [&stop] { stop.request_stop(); });
  options.quit = stop.get_token();
  auto servers = SYZYGY_TRY(ServerStatistics::open(url, options));
  SYZYGY_TRY(servers.front().read());
  return std::make_unique<UsageMonitor>(std::move(servers), window, stop);
}

UsageMonitor::UsageMonitor(std::vector<ServerStatistics> servers, Duration window, std::stop_source stop)
    : sampler_(std::move(servers)),
      window_(window),
      stop_(std::move(stop)),
      thread_([this] { sample_until_stopped(); }) {}

UsageMonitor::~UsageMonitor() { stop_.request_stop(); }

void UsageMonitor::watch(PlanRemovals plan) {
  const std::lock_guard lock(mutex_);
  std::map<StepId, const StepRemovals*> before;
  for (const StepRemovals& step : plan_->steps) before[step.id] = &step;
  std::map<StepId, UsageWindow> windows;
  for (const StepRemovals& step : plan.steps) {
    const auto known = before.find(step.id);
    const bool same = known != before.end() && known->second->removals == step.removals;
    windows[step.id] = same ? std::move(windows_[step.id]) : UsageWindow();
  }
  windows_ = std::move(windows);
  // The steps that have been applied meanwhile were counted in the statistics.
  plan.shapes.insert(plan_->shapes.begin(), plan_->shapes.end());
  if (plan == *plan_) return;
  plan_ = std::make_shared<PlanRemovals>(std::move(plan));
  ++requested_;
  changed_.notify_all();
}

bool UsageMonitor::refresh(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  const std::uint64_t request = ++requested_;
  changed_.notify_all();
  return changed_.wait(lock, stop, [&] { return answered_ >= request; });
}

std::optional<HeldStep> UsageMonitor::held(const std::optional<StepId>& id) const {
  const std::lock_guard lock(mutex_);
  std::optional<HeldStep> first;
  for (const StepRemovals& step : plan_->steps) {
    if (id && step.id != *id) continue;
    UsageVerdict verdict = windows_.at(step.id).verdict(window_);
    if (verdict.unused) continue;
    if (!verdict.obstacles.empty()) return HeldStep{step, std::move(verdict)};
    if (!first) first = HeldStep{step, std::move(verdict)};
  }
  return first;
}

bool UsageMonitor::watches(const StepId& id) const {
  const std::lock_guard lock(mutex_);
  return windows_.contains(id);
}

void UsageMonitor::sample_until_stopped() {
  const Duration every = std::clamp<Duration>(window_ / 10, kSampleEveryMin, kSampleEveryMax);
  const auto origin = db::Steady::now();
  Duration catalog_read{0};
  std::unique_lock lock(mutex_);
  while (true) {
    const bool asked = changed_.wait_for(lock, stop_.get_token(), every, [this] { return requested_ > answered_; });
    if (stop_.stop_requested()) return;
    const std::uint64_t request = requested_;
    const auto plan = plan_;
    lock.unlock();
    const Duration began = db::since(origin);
    const bool renew = asked || began - catalog_read >= kCatalogEvery;
    if (renew) catalog_read = began;
    std::vector<Sample> samples = plan->steps.empty() ? std::vector<Sample>() : sampler_.sample(*plan, renew);
    const Duration ended = db::since(origin);
    lock.lock();
    // Even a sample for an earlier plan counts, because the next one does not repeat its sessions.
    for (std::size_t i = 0; i < samples.size(); ++i) {
      const StepRemovals& step = plan->steps[i];
      const auto same = [&](const StepRemovals& now) { return now.id == step.id && now.removals == step.removals; };
      if (plan != plan_ && std::ranges::none_of(plan_->steps, same)) continue;
      samples[i].began = began;
      samples[i].ended = ended;
      windows_.at(step.id).add(std::move(samples[i]));
    }
    answered_ = request;
    changed_.notify_all();
  }
}

}  // namespace syzygy::workload
