// vote_terms.h - what happens to a vote after it was cast: the instances of its party suspend it or renew it
// (PROTOCOL.md, "Suspension and renewal"). Maintains Annex::terms and Annex::past_runs. Pure.
//
// A stored ballot may have no terms. It is then neither suspended nor renewed.
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "round/draft.h"
#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kPastRunsMax = 32;  // of one party; the oldest is forgotten

// nullptr if the party has no ballot, or it was stored without terms.
const VoteTerms* terms_of(const Record& record, const PartyName& party);

// What a voter asks for.
struct AskedTerms {
  bool deployed = false;
  bool renews = false;
};
// The party's ballot has just been cast. `before` are the terms of the one that it replaced.
void set_terms(Record& record, const PartyName& party, const std::optional<VoteTerms>& before, AskedTerms asked);

// A silent instance counts as having stopped at its last report.
Instant last_seen(const Draft& draft, const Presence& presence);

// The instance has been removed. `overridden`: the gate was ignoring it.
void note_past_run(Draft& draft, const Presence& presence, bool overridden);

// Changes the expiry of the ballot, and of the same vote in the rounds that have not ended.
void set_vote_expiry(Record& record, Ballot& ballot, Instant until);

// Extends the party's vote if `release`, which is running there, has the pending steps that it is for.
void renew_vote(Draft& draft, const PartyName& party, const ReleaseName& release);

// A gated step of a plan, and the releases that its parties named (see breaks() in gate.h).
struct StepOfPlan {
  const Plan& plan;
  const Step& step;
  const std::set<ReleaseName>& named;
};

struct Suspension {
  const PastRun* run = nullptr;
  bool is_last = false;  // the party is idle, and it stopped last. Otherwise it has run alone in a deployer
};
// nullopt if the vote is not suspended for the step.
std::optional<Suspension> suspension_of(const Record& record, const Member& voter, const StepOfPlan& at);
// The release that suspends the vote, including one that is still running and so closes the gate by itself. Empty if
// none does.
ReleaseName suspending_release(const Record& record, const Member& voter, const StepOfPlan& at);

}  // namespace syzygy::round
