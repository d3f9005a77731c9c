// deployers.h - parties that vote with --deployed. Nothing else adds a step to such a party's vote, or ends its
// suspension (PROTOCOL.md, "Only a deployment votes"). Maintains Annex::deployers. Pure.
#pragma once

#include <chrono>

#include "round/command.h"
#include "round/draft.h"
#include "round/round.h"

namespace syzygy::round {

// The validity of a vote that lasts until it is replaced. It is finite, so that a timer can be set for its end.
inline constexpr Duration kUnlimitedVote = std::chrono::days{36'500};
inline bool is_unlimited(Instant vote_until, Instant now) { return vote_until - now > kUnlimitedVote / 2; }

inline bool needs_deployed(const Record& record, const PartyName& party) {
  return record.annex.deployers.contains(party);
}

// Whether the join may remove steps from its party's vote, but not add any.
bool only_narrows(const Record& record, const Join& join);

// Whether the join votes, and does not ask for a validity of its own.
bool has_default_validity(const Draft& draft, const Join& join);
// When the join's vote expires. REQUIRES: it votes.
Instant end_of_vote(const Draft& draft, const Join& join);

// For a join that was not refused: a vote with --deployed makes its party a deployer, and a first deployment ends that.
void update_deployer(Draft& draft, const Join& join);
// The party's votes no longer need --deployed, and the one that it has can expire again.
void forget_deployer(Draft& draft, const PartyName& party);

// An instance of the party has started, stopped, fallen silent or been heard again.
void note_lone_releases(Draft& draft, const PartyName& party);

}  // namespace syzygy::round
