// story.h - one random story, told to step() and to the oracle.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "round/round.h"

namespace syzygy::round {

inline constexpr int kStorySteps = 70;

// What the stories so far have reached.
struct Reached {
  std::set<std::pair<State, State>> moves;
  std::map<std::string, int> features;  // of the release gate: in how many steps each was seen
};

// Empty, or what went wrong and how to see it again.
std::string tell(std::uint64_t seed, Reached& reached);

}  // namespace syzygy::round
