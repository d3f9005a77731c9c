#include "workload/window.h"

#include <algorithm>
#include <utility>

namespace syzygy::workload {
namespace {

void compare_counts(const ServerSample& before, const ServerSample& now, std::vector<Obstacle>& found) {
  using Kind = Obstacle::Kind;
  if (now.epoch != before.epoch || now.evictions < before.evictions) {
    found.push_back({Kind::kReset, now.server});
    return;
  }
  if (now.evictions - before.evictions > kEvictionsPerSampleMax) found.push_back({Kind::kEvicted, now.server});
  for (const auto& [entry, use] : now.counted) {
    const auto earlier = before.counted.find(entry);
    if (earlier == before.counted.end() || use.calls > earlier->second.calls) {
      found.push_back({Kind::kCalled, now.server, use});
    } else if (use.calls < earlier->second.calls || use.stamp != earlier->second.stamp) {
      found.push_back({Kind::kVanished, now.server, use});
    }
  }
  for (const auto& [entry, use] : before.counted) {
    if (!now.counted.contains(entry) && !now.unrelated.contains(entry))
      found.push_back({Kind::kVanished, now.server, use});
  }
}

}  // namespace

void UsageWindow::add(Sample sample) {
  using Kind = Obstacle::Kind;
  std::vector<Obstacle> found;
  bool comparable = last_.has_value();
  for (std::size_t i = 0; i < sample.servers.size(); ++i) {
    const ServerSample& now = sample.servers[i];
    if (!now.error.empty()) {
      found.push_back({Kind::kUnreadable, now.server, {}, now.error});
      continue;
    }
    for (const Use& use : now.unidentified) found.push_back({Kind::kUnidentified, now.server, use});
    const std::size_t others = found.size();
    if (last_ && last_->servers[i].error.empty()) {
      compare_counts(last_->servers[i], now, found);
    } else {
      comparable = false;
    }
    // A statement that has ended is usually both counted and the last one of its session.
    const auto called = [](const Obstacle& obstacle) { return obstacle.kind == Kind::kCalled; };
    if (std::any_of(found.begin() + static_cast<std::ptrdiff_t>(others), found.end(), called)) continue;
    for (const Use& use : now.running) found.push_back({Kind::kRunning, now.server, use});
  }
  if (!sample.unnamed_replicas.empty()) found.push_back({Kind::kUnnamedReplica, "", {}, sample.unnamed_replicas});

  // An unnamed replica may have served statements until it left, which was some time before this sample.
  if (!found.empty() || !comparable || !last_->unnamed_replicas.empty()) quiet_since_ = sample.ended;
  if (!found.empty()) {
    std::ranges::sort(found, [](const Obstacle& a, const Obstacle& b) {
      return a.kind != b.kind ? a.kind < b.kind : a.use.calls > b.use.calls;
    });
    obstacles_ = std::move(found);
  }
  last_ = std::move(sample);
}

UsageVerdict UsageWindow::verdict(Duration window) const {
  if (!last_) return {};
  // The counts were read at some time during each sample, so only the time between the samples is certain.
  UsageVerdict result{.quiet = std::max(Duration{0}, last_->began - quiet_since_), .obstacles = obstacles_};
  result.unused = result.quiet > Duration{0} && result.quiet >= window;
  for (const ServerSample& server : last_->servers) {
    for (const auto& [entry, use] : server.counted) result.earlier_calls += use.calls;
  }
  return result;
}

}  // namespace syzygy::workload
