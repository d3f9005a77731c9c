// safety.h - what must never happen (docs/contributing/simulation.md, "Properties").
//
// From the daemon's record it reads only which plan holds the target. A violation goes to World::fail().
#pragma once

#include "round/compatibility.h"
#include "tests/sim/fleet/facts.h"

namespace syzygy::fleet {

class Safety {
 public:
  Safety(World& world, Facts& facts) : world_(world), facts_(facts) {}

  // Judges the votes, the hold and the pause if a round was elected since the last look.
  void look_for_election();
  // The daemon has looked at the gate again, and lets a recovered run continue or a step begin.
  void note_gate_passed();
  // The same, for an applier that has asked for this change: the hold and the pause are judged again.
  void check_start(const Change& change);
  // The applier is about to commit this change.
  void check_change(const Change& change, Client client);
  void check_can_deploy(std::size_t release, const round::Compatibility& answer);
  // An instance was allowed to start on a schema that lacks one of its columns.
  void check_broken_start(const Instance& instance, bool warned);

 private:
  void check_instances(const Change& change, const char* verb);
  void check_pause(const Change& change);
  void check_votes(const Change& drop);
  void check_hold(const Change& drop);
  [[nodiscard]] bool is_overridden(const Instance& instance, const Change& change) const;
  [[nodiscard]] bool uses(const Instance& instance, const Change& change) const;

  World& world_;
  Facts& facts_;
  RoundId running_;
  bool reverting_ = false;
  std::optional<Override> override_;  // that was in force when the gate was last asked
};

}  // namespace syzygy::fleet
