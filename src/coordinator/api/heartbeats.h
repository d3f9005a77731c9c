// heartbeats.h - tells watchers that the daemon is alive, and whether what they know is still current.
//
// A watch is silent while nothing changes, and also while the daemon, its store or a proxy has failed. Heartbeats tell
// these apart. The owner decides when to send them, so this class has no thread. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "engine/engine.h"

namespace syzygy::api {

struct Heartbeat {
  engine::Health health;
  bool reload = false;  // the watcher may have missed changes
};

// Replaces a heartbeat that a slow watcher has not received, without losing its request to reload.
void supersede(std::optional<Heartbeat>& unsent, Heartbeat newer);

class Heartbeats {
 public:
  // Must not block. Unlike a watch's sink, it may be called once more while its subscription is being destroyed.
  using Sink = std::function<void(const Heartbeat&)>;

  // Sends the first heartbeat before it returns. The result owns `watch`, and ends both.
  engine::SubscriptionPtr attach(engine::SubscriptionPtr watch, Sink sink, const engine::Health& health);
  void send(const engine::Health& health);

 private:
  std::mutex mutex_;  // guards what follows
  std::vector<std::weak_ptr<const Sink>> sinks_;
  std::optional<engine::Health> last_;  // of the previous send() or, before that, of the first attach()
};

}  // namespace syzygy::api
