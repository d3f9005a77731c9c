#include "api/heartbeats.h"

#include <utility>

namespace syzygy::api {
namespace {

class WatchWithHeartbeats final : public engine::Subscription {
 public:
  WatchWithHeartbeats(engine::SubscriptionPtr watch, std::shared_ptr<const Heartbeats::Sink> sink)
      : watch_(std::move(watch)), sink_(std::move(sink)) {}

 private:
  const engine::SubscriptionPtr watch_;
  const std::shared_ptr<const Heartbeats::Sink> sink_;
};

bool may_have_missed_changes(const engine::Health& before, const engine::Health& now) {
  const bool has_recovered = now.ready && !before.ready;
  return has_recovered || now.epoch != before.epoch || now.lineage != before.lineage;
}

}  // namespace

void supersede(std::optional<Heartbeat>& unsent, Heartbeat newer) {
  newer.reload = newer.reload || (unsent && unsent->reload);
  unsent = std::move(newer);
}

engine::SubscriptionPtr Heartbeats::attach(engine::SubscriptionPtr watch, Sink sink, const engine::Health& health) {
  sink(Heartbeat{health, true});
  auto shared = std::make_shared<const Sink>(std::move(sink));
  const std::lock_guard lock(mutex_);
  if (!last_) last_ = health;
  sinks_.emplace_back(shared);
  return std::make_unique<WatchWithHeartbeats>(std::move(watch), std::move(shared));
}

void Heartbeats::send(const engine::Health& health) {
  Heartbeat heartbeat{health};
  std::vector<std::weak_ptr<const Sink>> sinks;
  {
    const std::lock_guard lock(mutex_);
    heartbeat.reload = last_ && may_have_missed_changes(*last_, health);
    last_ = health;
    std::erase_if(sinks_, [](const std::weak_ptr<const Sink>& sink) { return sink.expired(); });
    sinks = sinks_;
  }
  for (const std::weak_ptr<const Sink>& weak : sinks) {
    if (const auto sink = weak.lock()) (*sink)(heartbeat);
  }
}

}  // namespace syzygy::api
