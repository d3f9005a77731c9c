// week.h - simulates one week of continuous delivery. The same seed gives the same week. Weeks share no state, so
// several threads may each run one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/fleet/world.h"

namespace syzygy::fleet {

struct Week {
  std::optional<Violation> violation;
  Counts counts{};
  std::vector<std::string> trace;  // with Options::trace
};

Week simulate_week(std::uint64_t seed, Options options = {});

}  // namespace syzygy::fleet
