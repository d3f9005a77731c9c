// The oracle's parties that vote with --deployed: PROTOCOL.md, "Only a deployment votes".
#include <algorithm>
#include <chrono>

#include "oracle.h"

namespace syzygy::round {

bool Oracle::after_deploy(const Join& join) {
  return !join.pre_deploy && !before_deploy(join) && !(join.plan && (join.plan->opaque || reverts(*join.plan)));
}

bool Oracle::adds_nothing(const Join& join) const {
  return pipelines_.contains(join.party) && after_deploy(join) && (!join.deployed || join.vote_for.count() == 0);
}

// "A vote with deployed lasts until it is replaced, unless it asks for a validity. No other vote outlasts it."
Instant Oracle::vote_ends(const Join& join) const {
  const bool asks = join.fixed_expiry || join.vote_for != rules_.vote_default;
  if (join.deployed && after_deploy(join) && !asks) return now_ + std::chrono::days{36'500};
  if (!adds_nothing(join) || pipelines_.at(join.party).vote_until <= now_) return now_ + join.vote_for;
  const Instant latest = pipelines_.at(join.party).vote_until;
  return asks ? std::min(latest, now_ + join.vote_for) : latest;
}

// "Its members count only for the steps that its ballot supports."
bool Oracle::may_count(const Game& game, const PartyName& party, std::size_t index) const {
  if (!pipelines_.contains(party) || game.state != State::kGathering || !borrows(game.plan)) return true;
  for (std::size_t i = 0; i <= index; ++i) {
    if (!votes_.contains(party) || !backs(votes_.at(party), migration(game.plan.steps[i]))) return false;
  }
  return true;
}

bool Oracle::may_be_elected(const Game& game, const PartyName& party) const {
  return !excused_.contains(party) && (game.effective.roster.empty() || game.effective.roster.contains(party));
}

void Oracle::see_pipeline(const Join& join) {
  if (join.pre_deploy && join.plan && join.plan->stage == PlanStage::kAll) forget_pipeline(join.party);
  if (!join.deployed || join.vote_for.count() == 0 || !after_deploy(join)) return;
  if (!pipelines_.contains(join.party) && pipelines_.size() >= rules_.parties_max) {
    auto unvoted = pipelines_;  // "only a deployer without a ballot is dropped"
    std::erase_if(unvoted, [&](const auto& one) { return votes_.contains(one.first); });
    const auto first = std::ranges::min_element(unvoted, {}, [](const auto& one) { return one.second.vote_until; });
    if (first != unvoted.end()) pipelines_.erase(first->first);
  }
  pipelines_[join.party].vote_until = vote_ends(join);
}

void Oracle::forget_pipeline(const PartyName& party) {
  if (pipelines_.erase(party) == 0 || !votes_.contains(party)) return;
  LastVote& vote = votes_.at(party);
  if (vote.voter.vote_until < now_ + std::chrono::days{3'650}) return;
  expire_vote_at(vote, now_ + rules_.vote_default);
  vote.renews = true;
}

void Oracle::expire_vote_at(LastVote& vote, Instant until) {
  for (Game& game : games_) {
    for (Seat& seat : game.seats) {
      if (!over(game) && seat.party == vote.voter.party && seat.vote_until == vote.voter.vote_until)
        seat.vote_until = until;
    }
  }
  vote.voter.vote_until = until;
}

// "Any other vote narrows the ballot, and gives it its quorum and hold."
bool Oracle::amend(const Join& join, const Seat& voter, const Contents& shipped, const Quorum& asked) {
  if (!votes_.contains(join.party) || votes_.at(join.party).voter.vote_until <= now_) return false;
  LastVote& vote = votes_.at(join.party);
  std::erase(vote.casters, voter.who);
  const bool changed = narrow(join, shipped) || vote.asked != asked;
  keep_newest(vote.casters, voter.who);
  vote.asked = asked;
  vote.voter.hold = voter.hold;
  vote.voter.unattended = voter.unattended;
  expire_vote_at(vote, voter.vote_until);
  return changed;
}

const Oracle::Contents* Oracle::contents_then(const ReleaseName& name, Instant started) const {
  if (releases_.contains(release_then(name, started))) return &releases_.at(name).contents;
  if (!eras_.contains(name)) return nullptr;
  for (const Era& era : eras_.at(name)) {
    if (era.from <= started && started < era.until) return &era.contents;
  }
  return nullptr;
}

// "An old release runs alone if it is seen after every instance that has the vote's pending steps."
void Oracle::see_who_is_alone(const PartyName& party) {
  if (!pipelines_.contains(party) || !votes_.contains(party)) return;
  const LastVote& vote = votes_.at(party);
  Plan voted;
  for (const Migration& one : vote.contents.listed) {
    if (pending(one)) voted.steps.push_back({StepId{one.first}, Direction::kUp, Stage::kPostDeploy, one.second});
  }
  struct Sighting {
    Ended run;
    bool live = false;
    bool suspends = false;  // if it is alone
  };
  std::vector<Sighting> sightings;
  for (const auto& [id, instance] : instances_) {
    if (instance.party != party) continue;
    const Instant at = instance.silent_since ? instance.until - rules_.presence_lease : now_;
    const bool overridden = opened_ && opened_->instances.contains(id);
    sightings.push_back({{instance.release, instance.started, at},
                         !instance.silent_since,
                         !overridden && at >= vote.deployed.value_or(Instant{})});
  }
  if (ended_in_.contains(party)) {
    for (const Ended& ended : ended_in_.at(party)) sightings.push_back({ended, false, !ended.voted.listed.empty()});
  }
  const auto is_new = [&](const Sighting& one) {
    const Contents* contents = contents_then(one.run.name, one.run.started);
    return contents != nullptr &&
           std::ranges::all_of(voted.steps, [&](const Step& step) { return has(*contents, migration(step)); });
  };
  for (const Sighting& old : sightings) {
    const bool accompanied = std::ranges::any_of(sightings, [&](const Sighting& other) {
      return is_new(other) && (other.live || (!old.live && other.run.at >= old.run.at));
    });
    const bool lacks = std::ranges::any_of(voted.steps, [&](const Step& step) {
      return harms(voted, step, {vote.voter.release}, release_then(old.run.name, old.run.started));
    });
    if (old.suspends && !is_new(old) && lacks && !accompanied) pipelines_.at(party).alone[old.run.name] = old.run;
  }
}

bool Oracle::ran_alone(const Game& game, std::size_t index, const PartyName& party) const {
  return pipelines_.contains(party) && borrows(game.plan) &&
         std::ranges::any_of(pipelines_.at(party).alone, [&](const auto& entry) {
           return ships(game, index, release_then(entry.first, entry.second.started)) == false;
         });
}

}  // namespace syzygy::round
