// backlog.h - the updates not yet sent to one watcher: the newest state and every event that led to it.
//
// Pending updates are merged, so a watcher receives states at its own pace and still gets every event in order. Beyond
// kUpdatesMax or kEventsMax only the newest state is kept, with `gap` set. Nothing is copied: all watchers share the
// states and events. Not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "engine/engine.h"

namespace syzygy::wire {

using EventsPtr = std::shared_ptr<const std::vector<round::Event>>;

struct Unsent {
  engine::TargetStatePtr state;
  std::vector<EventsPtr> events;  // none of them null or empty
  bool gap = false;
};

class Backlog {
 public:
  static constexpr std::size_t kUpdatesMax = 64;
  static constexpr std::size_t kEventsMax = 1'000;  // a single update is never truncated

  // Returns the number of updates that were dropped as a result.
  std::size_t put(const engine::Update& update);
  // Removes and returns everything pending; nullopt if there is nothing.
  std::optional<Unsent> take();

 private:
  std::optional<Unsent> unsent_;
  std::size_t events_ = 0;
};

}  // namespace syzygy::wire
