// pipelines.h - turns the random commands of a Chaos into those of pipelines that ship overlapping releases.
//
// It has its own generator, so that its choices do not shift those of the Chaos. Release vN ships migrations 1 to N, of
// which 1 is pre-deploy; `latest` ships any of these sets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <vector>

#include "round/command.h"
#include "round/round.h"

namespace syzygy::round {

class Pipelines {
 public:
  // Without `enabled`, and for some seeds with it, no command is changed or added.
  Pipelines(std::uint64_t seed, bool enabled);

  void adjust(Join& join, const Record& record);
  void adjust(Attend& attend, const Record& record);
  void adjust(SetGate& set);
  void adjust(Report& report);
  // Sometimes a command of a kind that the Chaos does not draw. It must be the first of its batch.
  std::optional<Command> extra(const Record& record);

 private:
  bool chance(int percent);
  std::size_t below(std::size_t n);
  ReleaseName release();
  std::vector<Step> directory(const ReleaseName& release);
  Manifest manifest(const std::vector<Step>& directory);
  std::optional<Plan> plan(const std::vector<Step>& pending, bool pre_deploy);

  std::mt19937_64 random_;
  bool enabled_;
  bool untidy_;   // its stories have edited files, floors, reverts and reused names
  bool deploys_;  // its pipelines sometimes pass --deployed
  std::uint64_t serial_ = 0;
};

}  // namespace syzygy::round
