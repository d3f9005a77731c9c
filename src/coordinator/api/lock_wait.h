// lock_wait.h - an applier's wait for a lock, and how to recognise one in the note of a client that sends no
// round::Activity. Pure; any text is accepted.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/cause.h"
#include "base/time.h"

namespace syzygy::api {

struct LockWait {
  Lock lock;
  std::optional<std::int64_t> attempt;       // the next one
  std::optional<std::int64_t> attempts_max;  // only 0.1.0 has a limit
  std::optional<Duration> retry_in;
  bool needs_operator = false;
};

// Ends the session that holds a lock in the target's database.
NextCommand suggest_termination(int pid);

// The phrases that this looks for are those of released clients. Do not extend it for new ones.
std::optional<LockWait> parse_legacy_lock_wait(std::string_view note);

}  // namespace syzygy::api
