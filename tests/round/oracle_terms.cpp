// The oracle's reused names, suspended and renewed votes, and the times at which quorums became complete.
#include <algorithm>
#include <ranges>

#include "oracle.h"

namespace syzygy::round {

// --- Reused names ----------------------------------------------------------------------------------------------------

// "An instance is of an unknown release while its name has another set than when it started."
ReleaseName Oracle::release_then(const ReleaseName& name, Instant started) const {
  if (!releases_.contains(name) || started >= releases_.at(name).redefined) return name;
  if (!eras_.contains(name) || !releases_.at(name).exact) return {};
  for (const Era& era : eras_.at(name)) {
    if (era.from <= started && started < era.until && era.contents == releases_.at(name).contents) return name;
  }
  return {};
}

void Oracle::end_era(const ReleaseName& name) {
  if (gone_.contains(name)) {
    gone_[ReleaseName{}] = std::max(gone_[ReleaseName{}], gone_[name]);
    gone_.erase(name);
  }
  std::vector<Instant> starts;
  for (const auto& [id, instance] : instances_) {
    if (instance.release == name) starts.push_back(instance.started);
  }
  for (const auto& [party, ends] : ended_in_) {
    for (const Ended& ended : ends) {
      if (ended.name == name) starts.push_back(ended.started);
    }
  }
  const KnownRelease& known = releases_.at(name);
  std::vector<Era>& eras = eras_[name];
  if (known.exact) eras.push_back({known.contents, known.redefined, now_});
  std::erase_if(eras, [&](const Era& era) {
    return std::ranges::none_of(starts, [&](Instant start) { return era.from <= start && start < era.until; });
  });
  if (eras.size() > 8) eras.erase(eras.begin());
}

// "The name gets its earlier set back when the last instance that started since then has ended."
void Oracle::restore_names() {
  std::erase_if(originals_, [&](const auto& entry) {
    const auto& [name, original] = entry;
    const bool runs = std::ranges::any_of(instances_, [&](const auto& instance) {
      return instance.second.release == entry.first && instance.second.started >= releases_.at(entry.first).redefined;
    });
    if (runs || !gone_.contains(name)) return false;
    end_era(name);
    const KnownRelease& known = releases_.at(name);
    const bool same = has_all(original, known.contents) && has_all(known.contents, original);
    releases_[name] = {original, true, same ? known.redefined : now_};
    return true;
  });
}

// --- Suspension and renewal ------------------------------------------------------------------------------------------

// "A silent instance counts as having stopped at its last report."
void Oracle::remember_end(const Instance& instance, bool overridden) {
  Ended ended{instance.release, instance.started,
              instance.silent_since ? instance.until - rules_.presence_lease : now_};
  const auto vote = votes_.find(instance.party);
  if (vote != votes_.end() && !overridden && vote->second.deployed.value_or(ended.at) <= ended.at) {
    ended.vote_release = vote->second.voter.release;
    ended.voted = vote->second.contents;
  }
  std::vector<Ended>& ends = ended_in_[instance.party];
  if (std::ranges::any_of(ends, [&](const Ended& other) { return other.name == ended.name && other.at > ended.at; }))
    return;
  std::erase_if(ends, [&](const Ended& other) { return other.name == ended.name; });
  ends.insert(std::ranges::find_if(ends, [&](const Ended& other) { return other.at > ended.at; }), ended);
}

// nullopt: the gate ignores the release.
std::optional<bool> Oracle::ships(const Game& game, std::size_t index, const ReleaseName& release) const {
  const Step& step = game.plan.steps[index];
  const std::set<ReleaseName> names = game.state == State::kGathering ? named(game) : game.tolerates;
  if (harms(game.plan, step, names, release)) return false;
  if (names.contains(release) || (releases_.contains(release) && has(releases_.at(release).contents, migration(step))))
    return true;
  return std::nullopt;
}

// "A vote is suspended while its party is idle, and the last instance to stop there lacked the step and outlasted the
// vote."
bool Oracle::suspended(const Game& game, std::size_t index, const Seat& seat) const {
  if (ran_alone(game, index, seat.party)) return true;
  if (reverts(game.plan) || !votes_.contains(seat.party) || !ended_in_.contains(seat.party)) return false;
  for (const auto& [id, instance] : instances_) {
    const std::optional<bool> has_step = ships(game, index, true_release(instance));
    if (instance.party == seat.party && has_step && (!*has_step || !instance.silent_since)) return false;
  }
  for (const Ended& ended : ended_in_.at(seat.party) | std::views::reverse) {
    const std::optional<bool> has_step = ships(game, index, release_then(ended.name, ended.started));
    if (!has_step) continue;
    if (*has_step) return false;
    for (const auto& [id, instance] : instances_) {
      const bool outlived = instance.party == seat.party && instance.until > ended.at;
      if (outlived && ships(game, index, true_release(instance))) return false;
    }
    if (game.plan.opaque) return !seat.release.empty() && ended.vote_release == seat.release;
    return has(ended.voted, migration(game.plan.steps[index]));
  }
  return false;
}

// "Each report of an instance whose release has all the pending steps of its party's vote renews that vote."
void Oracle::renew(const Instance& instance) {
  const auto found = votes_.find(instance.party);
  if (found == votes_.end() || !found->second.renews || found->second.voter.vote_until <= now_) return;
  LastVote& vote = found->second;
  const ReleaseName release = true_release(instance);
  bool wanted = false;
  for (const Migration& one : vote.contents.listed) {
    if (!pending(one)) continue;
    if (!releases_.contains(release) || !has(releases_.at(release).contents, one)) return;
    wanted = true;
  }
  std::vector<Seat*> seats;
  for (Game& game : games_) {
    for (Seat& seat : game.seats) {
      if (over(game) || seat.party != instance.party) continue;
      wanted = wanted || (game.state == State::kGathering && seat.release == release && seat.vote_until > now_);
      if (seat.vote_until == vote.voter.vote_until) seats.push_back(&seat);
    }
  }
  if (!wanted) return;
  vote.voter.vote_until = now_ + rules_.vote_default;
  for (Seat* seat : seats) seat->vote_until = vote.voter.vote_until;
}

// --- When a quorum became complete -----------------------------------------------------------------------------------

bool Oracle::may_hold(const Game& game) const {
  bool asked = std::ranges::any_of(game.seats, [](const Seat& seat) { return seat.hold.count() > 0; });
  for (const auto& [party, vote] : votes_) asked = asked || vote.voter.hold.count() > 0;
  return asked && game.state == State::kGathering;
}

bool Oracle::has_its_votes(const Game& game, std::size_t index) const {
  return index < steps_voted(game) &&
         std::ranges::none_of(
             backers_on_roster(game, index),
             [&](const Seat* seat) { return mode_ == GateMode::kEnforce && suspended(game, index, *seat); });
}

std::set<Oracle::Change> Oracle::lacking_votes() const {
  std::set<Change> lacking;
  std::set<Change> having;
  for (const Game& game : games_) {
    for (std::size_t index = 0; index < game.plan.steps.size(); ++index) {
      const Step& step = game.plan.steps[index];
      if (holds(game)) having.insert(change(step));
      if (may_hold(game) && gated(game.plan, step))
        (has_its_votes(game, index) ? having : lacking).insert(change(step));
    }
  }
  std::erase_if(lacking, [&](const Change& one) { return having.contains(one); });
  return lacking;
}

void Oracle::note_quorums(const std::set<Change>& lacked) {
  for (const Game& game : games_) {
    for (std::size_t index = 0; may_hold(game) && index < game.plan.steps.size(); ++index) {
      const Step& step = game.plan.steps[index];
      if (!gated(game.plan, step) || !has_its_votes(game, index)) continue;
      const Decided decided = quorum_since(game, index);
      if (!decided.by_vote) completed_.try_emplace(change(step), decided.at);
      if (decided.by_vote && lacked.contains(change(step))) completed_[change(step)] = now_;
    }
  }
}

}  // namespace syzygy::round
