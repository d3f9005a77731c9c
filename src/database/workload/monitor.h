// monitor.h - samples the statistics on a thread of its own, and keeps a UsageWindow for each step that removes a name.
//
// Sampling continues while the caller waits for a round or applies other steps, so the evidence has no gaps. It uses
// one connection to each server. Thread-safe. The destructor stops the thread.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "db/options.h"
#include "workload/removals.h"
#include "workload/sampler.h"
#include "workload/window.h"

namespace syzygy::workload {

// The time between two samples is a tenth of the window, within these limits.
inline constexpr Duration kSampleEveryMin{100};
inline constexpr Duration kSampleEveryMax{5'000};
inline constexpr Duration kCatalogEvery{60'000};

struct HeldStep {
  StepRemovals step;
  UsageVerdict verdict;
};

class UsageMonitor {
 public:
  // Fails if the primary's statistics cannot be read now: see statistics.h. Later failures hold the steps instead.
  static Result<std::unique_ptr<UsageMonitor>> start(const std::string& url, db::TargetOptions options,
                                                     Duration window);
  UsageMonitor(std::vector<ServerStatistics> servers, Duration window, std::stop_source stop);
  ~UsageMonitor();
  UsageMonitor(const UsageMonitor&) = delete;
  UsageMonitor& operator=(const UsageMonitor&) = delete;

  // Replaces the steps to watch. A step keeps its window unless its removals have changed.
  void watch(PlanRemovals plan);

  // Waits for a sample that begins after this call, and that rereads the catalog. False if it was stopped first.
  bool refresh(const std::stop_token& stop);

  // By the latest sample, the first step that must not run yet: of all steps, or only `id`. A step with a reason to
  // hold it comes before one whose window is merely incomplete.
  [[nodiscard]] std::optional<HeldStep> held(const std::optional<StepId>& id = std::nullopt) const;
  [[nodiscard]] bool watches(const StepId& id) const;

 private:
  void sample_until_stopped();

  UsageSampler sampler_;  // used only by the thread
  const Duration window_;
  std::stop_source stop_;  // also ends the waits of the connections

  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::shared_ptr<const PlanRemovals> plan_ = std::make_shared<PlanRemovals>();
  std::map<StepId, UsageWindow> windows_;
  std::uint64_t requested_ = 0;  // counts the calls of watch() and refresh()
  std::uint64_t answered_ = 0;   // its value when the last complete sample began

  std::jthread thread_;  // must be last: it uses the members above
};

}  // namespace syzygy::workload
