// engine.h - planted bugs (mutants) that show only with several daemons or a faulty store. The simulation must catch
// them.
//
// The patches in engine/ insert them into a copy of src/coordinator/engine (planted.py). There, PLANTED_IN_ENGINE(name)
// is true for the bug that a test has selected in planted_now.
#pragma once

namespace syzygy::engine {

// X(name, the invariant or rule it breaks, how)
// clang-format off
#define SYZYGY_ENGINE_PLANTED_TABLE(X) \
  X(reply_before_commit, "8", "replies and updates go out before the commit") \
  X(own_clock, "time", "leases are judged by the daemon's clock") \
  X(token_reset_on_restart, "4", "the first record read after a start forgets its token") \
  X(hint_trusted, "14", "a hint's version is taken for that of the cached state") \
  X(unknown_is_failure, "13", "an unknown commit is answered as a failure") \
  X(unknown_is_success, "8", "an unknown commit is taken for one that happened") \
  X(stale_cache_served, "13", "what changes nothing is answered from the cache, though others write too") \
  X(conflict_keeps_cache, "14", "after a conflict the stale record is committed over the newer one") \
  X(renewals_lost_on_conflict, "1|19", "a conflict drops renewals, and answers them all the same") \
  X(commands_lost_on_conflict, "20", "a conflict drops the commands that wait") \
  X(poll_forgotten, "21", "nothing backs up a lost hint") \
  X(gap_hidden, "14", "events that are missing are not said to be") \
  X(history_lost_on_retry, "14", "a fold that is done again comes without its history")
// clang-format on

#define SYZYGY_ENUMERATOR(name, guard, how) name,
enum class Planted { kNone, SYZYGY_ENGINE_PLANTED_TABLE(SYZYGY_ENUMERATOR) };
#undef SYZYGY_ENUMERATOR

inline Planted planted_now = Planted::kNone;

}  // namespace syzygy::engine

#define PLANTED_IN_ENGINE(name) (::syzygy::engine::planted_now == ::syzygy::engine::Planted::name)
