// The fleet finds the planted bugs of the release gate (tests/planted/round.h) with its own properties: the
// daemon's invariants are ignored here.
#include <gtest/gtest.h>

#include <iostream>

#include "tests/planted/round.h"
#include "tests/sim/fleet/week.h"

namespace syzygy::fleet {
namespace {

constexpr std::uint64_t kWeeksMax = 3'000;
constexpr Options kOwnPropertiesOnly{.daemon_invariants = false};

struct Mutant {
  const char* name;
  round::Planted bug;
  Property violates;
};

#define MUTANT(name, property) \
  Mutant { #name, round::Planted::name, Property::property }
constexpr std::array kMutants{
    MUTANT(sleeps_over_hold, kLiveness),
    MUTANT(tolerated_not_frozen, kInstances),
    MUTANT(override_is_broad, kInstances),
    MUTANT(empty_vote_ignored, kVotes),
    MUTANT(votes_are_for_plans, kLiveness),
    MUTANT(prefix_waits, kLiveness),
    MUTANT(any_release_restarts_hold, kLiveness),
    MUTANT(revert_trusts_name, kInstances),
    MUTANT(excuse_counts_twice, kVotes),
    MUTANT(quorum_cannot_change, kLiveness),
    MUTANT(rejections_ignored, kInstances),
    MUTANT(reused_name_trusted, kInstances),
    MUTANT(gate_ignored, kInstances),
    MUTANT(silence_opens_gate, kInstances),
    MUTANT(lets_old_code_start, kInstances),
    MUTANT(unknown_release_passes, kInstances),
    MUTANT(hold_ignored, kHold),
    MUTANT(pause_ignored, kPause),
    MUTANT(lent_quorum_ignored, kVotes),
    MUTANT(abort_keeps_ballots, kVotes),
    MUTANT(nobody_stays, kLiveness),
    MUTANT(outage_ignored, kInstances),
    MUTANT(gate_asked_once, kInstances),
    MUTANT(recovery_skips_gate, kInstances),
    MUTANT(retry_trusts_predecessor, kLiveness),
};
#undef MUTANT

class FleetPlanted : public testing::TestWithParam<Mutant> {};

TEST_P(FleetPlanted, ViolatesItsPropertyInAWeekThatIsCleanWithoutIt) {
  const Mutant& mutant = GetParam();
  for (std::uint64_t seed = 1; seed <= kWeeksMax; ++seed) {
    round::planted_now = mutant.bug;
    const std::optional<Violation> violation = simulate_week(seed, kOwnPropertiesOnly).violation;
    round::planted_now = round::Planted::kNone;
    if (!violation || violation->property != mutant.violates || simulate_week(seed).violation) continue;
    std::cout << mutant.name << ", seed " << seed << ": " << violation->what << "\n";
    return;
  }
  FAIL() << mutant.name << " did not violate " << to_string(mutant.violates) << " in " << kWeeksMax << " weeks";
}

INSTANTIATE_TEST_SUITE_P(Gate, FleetPlanted, testing::ValuesIn(kMutants),
                         [](const testing::TestParamInfo<Mutant>& mutant) { return mutant.param.name; });

TEST(Fleet, ASeedDeterminesTheWeek) {
  const Week traced = simulate_week(1, {.trace = true});
  EXPECT_EQ(traced.trace, simulate_week(1, {.trace = true}).trace);
  EXPECT_EQ(traced.counts, simulate_week(1).counts);
}

}  // namespace
}  // namespace syzygy::fleet
