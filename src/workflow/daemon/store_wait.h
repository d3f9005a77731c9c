// store_wait.h - lets the calls that precede a run's join wait for the daemon's store, as the join itself does.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "db/pacing.h"
#include "workflow/context.h"
#include "workflow/daemon/calls.h"

namespace syzygy::workflow {

// Repeats `call`, which takes a Bound and returns a Result, until --timeout while a daemon answers that its store is in
// trouble. A daemon that does not answer fails after --connect-timeout. So does the store if `is_worth_waiting` is
// given and says no.
template <class Call>
auto waiting_for_store(const Context& context, const Call& call, const std::function<bool()>& is_worth_waiting = {}) {
  constexpr Duration kCallMin = std::chrono::seconds{5};  // a short --timeout must not fail a healthy call
  constexpr Duration kRetryAfter = std::chrono::seconds{1};
  const BootTime until = plus(BootClock::now(), context.config.timeout);
  for (bool warned = false;;) {
    const Duration left = until - BootClock::now();
    auto answer = call(context.within(std::min(context.config.connect_timeout, std::max(left, kCallMin))));
    if (answer || !is_store_trouble(answer.error()) || BootClock::now() >= until) return answer;
    if (!warned && is_worth_waiting && !is_worth_waiting()) return answer;
    if (!std::exchange(warned, true)) warn_of_store_trouble(context.reporter, answer.error());
    if (!db::pause(kRetryAfter, context.quit)) return answer;
  }
}

}  // namespace syzygy::workflow
