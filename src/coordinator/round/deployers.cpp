#include "round/deployers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "round/gate.h"
#include "round/reused_names.h"
#include "round/support.h"
#include "round/vote_terms.h"

namespace syzygy::round {
namespace {

// Whether the join is about the steps of a deployed release. A revert or an opaque plan cannot have --deployed.
bool follows_deployment(const Join& join) {
  if (join.pre_deploy) return false;
  return !join.plan || (join.plan->stage != PlanStage::kPreDeploy && !join.plan->opaque && is_forward(*join.plan));
}

bool states_deployment(const Join& join) {
  return join.deployed && join.vote_for.count() > 0 && follows_deployment(join);
}

// Compares releases with the pending steps of a ballot.
class VotedSteps {
 public:
  VotedSteps(const Record& record, const Ballot& ballot) : record_(record), release_(ballot.voter.release) {
    const ReleaseCatalog& catalog = *record.catalog;
    for (const auto& [key, entry] : catalog.steps) {
      if (ballot.steps.lists(entry.number) && is_pending_and_gated(catalog, key, entry)) {
        steps_.push_back({key.id, Direction::kUp, entry.stage, key.checksum});
      }
    }
  }

  [[nodiscard]] bool empty() const { return steps_.empty(); }

  // By the set that the name had at `since`, so that a wrong image under the name does not disown the true instances.
  [[nodiscard]] bool are_in(const ReleaseName& name, Instant since) const {
    const StepSet* shipped = steps_at(record_, name, since);
    return shipped != nullptr && std::ranges::all_of(steps_, [&](const Step& step) {
             return record_.catalog->contains(*shipped, key_of(step));
           });
  }

  [[nodiscard]] bool would_break(const ReleaseName& name, Instant since) const {
    const ReleaseName release = release_at(record_, name, since);
    return std::ranges::any_of(steps_,
                               [&](const Step& step) { return breaks(record_, {}, step, {release_}, release); });
  }

 private:
  const Record& record_;
  const ReleaseName release_;
  std::vector<Step> steps_;
};

// What has run in the party since its vote, and after the last sign of an instance that has the vote's steps.
std::vector<PastRun> lone_runs(const Draft& draft, const PartyName& party, const VotedSteps& voted) {
  const Record& record = draft.record;
  const VoteTerms* terms = terms_of(record, party);
  const Instant voted_at = terms != nullptr ? terms->deployed_at.value_or(Instant{}) : Instant{};
  std::vector<PastRun> others;
  Instant backed_until;
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    if (presence.party != party) continue;
    const Instant seen = last_seen(draft, presence);
    if (voted.are_in(presence.release, presence.since)) {
      if (!presence.silent) return {};
      backed_until = std::max(backed_until, seen);
    } else if (seen >= voted_at && (!record.gate.opened || !record.gate.opened->instances.contains(instance))) {
      // A live instance has also outlasted one that stopped at this very moment.
      others.push_back({presence.release, presence.since, presence.silent ? seen : seen + Duration{1}, {}, {}});
    }
  }
  if (const auto runs = record.annex.past_runs.find(party); runs != record.annex.past_runs.end()) {
    for (const PastRun& run : runs->second) {
      if (voted.are_in(run.release, run.since)) {
        backed_until = std::max(backed_until, run.ended);
      } else if (!run.voted.ranges.empty()) {
        others.push_back(run);
      }
    }
  }
  std::erase_if(others, [&](const PastRun& run) { return run.ended <= backed_until; });
  return others;
}

// Drops a deployer without a ballot, if there is one. The other entries hold the releases that suspend a vote.
void drop_spare_deployer(Record& record) {
  const auto worth = [&](const auto& entry) {
    return std::pair{record.ballots.contains(entry.first), entry.second.vote_until};
  };
  const auto least = std::ranges::min_element(record.annex.deployers, {}, worth);
  if (!record.ballots.contains(least->first)) record.annex.deployers.erase(least);
}

}  // namespace

bool only_narrows(const Record& record, const Join& join) {
  return needs_deployed(record, join.party) && follows_deployment(join) &&
         !(join.deployed && join.vote_for.count() > 0);
}

// A client may omit `fixed_expiry`. Any other validity than the default then shows that it was chosen.
bool has_default_validity(const Draft& draft, const Join& join) {
  return !join.fixed_expiry && join.vote_for == draft.settings.vote_default;
}

Instant end_of_vote(const Draft& draft, const Join& join) {
  const Instant asked = draft.now + join.vote_for;
  const bool is_default = has_default_validity(draft, join);
  if (states_deployment(join)) return is_default ? draft.now + kUnlimitedVote : asked;
  if (!only_narrows(draft.record, join)) return asked;
  const Instant latest = draft.record.annex.deployers.at(join.party).vote_until;
  if (latest <= draft.now) return asked;  // it counts for no step
  return is_default ? latest : std::min(asked, latest);
}

void update_deployer(Draft& draft, const Join& join) {
  auto& deployers = draft.record.annex.deployers;
  // --pre-deploy applies both stages to a database on which no release has run.
  if (join.pre_deploy && join.plan && join.plan->stage == PlanStage::kAll) return forget_deployer(draft, join.party);
  if (!states_deployment(join)) return;
  if (deployers.size() >= draft.settings.parties_max && !deployers.contains(join.party)) {
    drop_spare_deployer(draft.record);
  }
  deployers[join.party].vote_until = end_of_vote(draft, join);
}

void forget_deployer(Draft& draft, const PartyName& party) {
  Record& record = draft.record;
  const auto ballot = record.ballots.find(party);
  if (record.annex.deployers.erase(party) == 0 || ballot == record.ballots.end()) return;
  if (!is_unlimited(ballot->second.voter.vote_until, draft.now)) return;
  set_vote_expiry(record, ballot->second, draft.now + draft.settings.vote_default);
  if (terms_of(record, party) != nullptr) record.annex.terms.at(party).renews = true;
}

void note_lone_releases(Draft& draft, const PartyName& party) {
  Record& record = draft.record;
  const auto ballot = record.ballots.find(party);
  if (!needs_deployed(record, party) || ballot == record.ballots.end()) return;
  const VotedSteps voted(record, ballot->second);
  if (voted.empty()) return;
  std::vector<PastRun>& alone = record.annex.deployers.at(party).alone;
  for (const PastRun& run : lone_runs(draft, party, voted)) {
    if (!voted.would_break(run.release, run.since)) continue;
    std::erase_if(alone, [&](const PastRun& earlier) { return earlier.release == run.release; });
    if (alone.size() < kPastRunsMax) alone.push_back({run.release, run.since, std::min(run.ended, draft.now), {}, {}});
  }
}

}  // namespace syzygy::round
