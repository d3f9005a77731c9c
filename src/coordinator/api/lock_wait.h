// lock_wait.h - an applier's wait for a lock. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "api/cause.h"
#include "base/time.h"

namespace syzygy::api {

struct LockWait {
  Lock lock;
  std::optional<std::int64_t> attempt;  // the next one
  std::optional<Duration> retry_in;
  bool needs_operator = false;
};

// Ends the session that holds a lock in the target's database.
NextCommand suggest_termination(int pid);

}  // namespace syzygy::api
