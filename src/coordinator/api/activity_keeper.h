// activity_keeper.h - the service's interface to the activity records (activity.h), which the daemon keeps in its
// store. No call blocks on the store. Thread-safe.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/activity.h"

namespace syzygy::api {

struct ActivityPage {
  struct Target {
    std::string name;
    ActivityRecord record;  // at `now`; never empty
  };
  std::vector<Target> targets;  // in name order
  bool more = false;
  Instant now;
};

class ActivityKeeper {
 public:
  virtual ~ActivityKeeper() = default;

  // Makes a checked report durable. `done` is called exactly once, immediately or on another thread.
  using Stored = std::function<void(Result<void>)>;
  virtual void report(const std::string& target, activity::Report report, Stored done) = 0;

  // Up to `limit` targets that sort after `after` and that `wanted` accepts.
  using Filter = std::function<bool(const std::string& target)>;
  [[nodiscard]] virtual ActivityPage list(const std::string& after, std::size_t limit, const Filter& wanted) const = 0;
};

}  // namespace syzygy::api
