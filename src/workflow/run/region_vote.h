// region_vote.h - decides from the daemon's view of a target whether a --post-deploy run votes, and what it can apply
// if it does not. Pure. The Django client decides alike: both run client/python/tests/vote_vectors.txt.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "migration/source/order.h"
#include "migration/source/source.h"
#include "syzygy/v1/syzygy.pb.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// The reason of the error with which a process that relied on its region's vote leaves a round.
inline constexpr const char* kVoteChanged = "VOTE_CHANGED";

struct Rollout {
  bool has_reports = false;  // an instance of the target has reported at some time
  std::string obstacle;      // why the region may not vote for its release; empty if it may
};

// `deployed` is --deployed.
Rollout rollout_of(const Config& config, bool deployed, const v1::Target& target);

// Why the region's vote does not count for `round` although this run has joined it, with the command that votes. Empty
// if it counts, or the region does not need --deployed.
std::string uncounted_vote_text(const Config& config, const v1::Target& target, const v1::Round& round);

// Whether a --deployed run that may not vote could be a rollback whose --pre-deploy did not reach the daemon: the
// region's latest pipeline or vote is for another release, which is not running there.
bool may_be_unseen_rollback(const Config& config, const v1::Target& target);

// Migrations of one round that have their votes, including this region's, and that the gate lets pass. It refers to the
// target from which it was made.
struct ReadyMigrations {
  const v1::Round* round = nullptr;
  const v1::Region* region = nullptr;
  std::map<StepId, std::string, migration::IdOrder> contents = {};
  StepId last = {};
};

// The longest such sequence whose files `directory` has, within --to. nullopt if there is none, or a run is in
// progress.
std::optional<ReadyMigrations> ready_migrations(const Config& config, const v1::Target& target,
                                                const std::vector<migration::Migration>& directory);

// The settings with which to apply them up to `last` on behalf of the region's existing vote.
Config config_without_vote(Config config, const v1::Target& target, const ReadyMigrations& ready, const StepId& last);

// Whether the region of `before` still has the vote that it had then.
bool has_same_vote(const v1::Target& target, const v1::Region& before);

// For `status`: the command for each region whose vote is missing, and that a schedule may not cast. Empty, or whole
// lines.
std::string missing_votes_advice(const Config& config, const v1::Target& target);

}  // namespace syzygy::workflow
