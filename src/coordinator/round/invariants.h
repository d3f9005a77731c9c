// invariants.h - checked after every step, in every build. The numbers are those of PROTOCOL.md.
#pragma once

#include <span>
#include <string>

#include "round/effect.h"
#include "round/round.h"

namespace syzygy::round {

// Describes the first invariant that the step from `before` to `after` violates; empty if all hold. A round elected in
// this step is checked against its members in `after`, because a step changes no member after the election.
std::string broken_invariant(const Record& before, const Record& after, std::span<const Event> events);

}  // namespace syzygy::round
