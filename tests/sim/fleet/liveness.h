// liveness.h - a drop that is due runs as soon as a process can apply it (docs/contributing/simulation.md).
//
// From the daemon's record it reads only whether a round holds the target, whether a vote is suspended, and when a
// quorum was completed other than by a vote; tests/round checks these. A violation goes to World::fail().
#pragma once

#include <span>

#include "tests/sim/fleet/facts.h"

namespace syzygy::fleet {

// A post-deploy call that is waiting, or that was answered in this instant.
struct Caller {
  std::size_t region = 0;
  std::size_t release = 0;
  RegionSet quorum;
  RoundId round;
  Instant leaves_at;
  bool waits = false;
};

// Fails if a drop becomes due for one of the callers before the next action or Tick, since nothing would elect it.
// REQUIRES: every process has reacted to the daemon's record.
void check_liveness(World& world, const Facts& facts, std::span<const Caller> callers);

}  // namespace syzygy::fleet
