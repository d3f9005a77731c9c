// regions.h - one row per party that votes or reports instances: what it runs, and which migration it holds back. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/release_status.h"
#include "round/gate.h"
#include "round/round.h"

namespace syzygy::api {

struct Region {
  PartyName party;
  ReleaseName release;                    // that its latest vote or call named
  const round::Ballot* ballot = nullptr;  // in the record; it may have ended
  std::vector<round::Running> running;
  StepId blocks_step;  // empty: none
  std::string blocks;  // why
  bool excused = false;
  bool rejected = false;
  bool has_reported = false;
  std::string runs;  // the releases of its instances, for people
  std::optional<RegionRollback> rollback;
  std::vector<ReleaseName> barred;  // see round/deployments.h
  ReleaseName suspended_by;         // see round/vote_terms.h
  ReleaseName idle_release;
  std::string excuse_warning;
  bool needs_deployed = false;  // see round/deployers.h
  bool never_deployed = false;
};

// Sorted by party. Empty if no party has voted or reported.
std::vector<Region> regions_of(const round::Record& record, Instant now);

}  // namespace syzygy::api
