#include "round/support.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "round/deployers.h"
#include "round/gate.h"
#include "round/rules.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

bool meets(const Quorum& quorum, std::span<const Support::Backer> backers) {
  const auto counts = [&](const Support::Backer& backer) {
    return quorum.roster.empty() || quorum.roster.contains(backer.member->party);
  };
  return static_cast<std::size_t>(std::ranges::count_if(backers, counts)) >= quorum.parties;
}

std::size_t supported_prefix(const Record& record, const Ballot& ballot, const Plan& plan) {
  std::size_t count = 0;
  while (count < plan.steps.size() && supports(*record.catalog, ballot, key_of(plan.steps[count]), record.now)) ++count;
  return count;
}

}  // namespace

// By ID, because a client may list the history without checksums.
bool is_pending_and_gated(const ReleaseCatalog& catalog, const StepKey& key, const CatalogEntry& entry) {
  return !entry.applied && entry.stage != Stage::kPreDeploy && !catalog.is_applied(key.id);
}

bool takes_ballots(const Plan& plan) { return !plan.opaque && is_gated(plan) && is_forward(plan); }

bool supports(const ReleaseCatalog& catalog, const Ballot& ballot, const StepKey& key, Instant now) {
  const auto changed_since = [&](const CatalogEntry* entry) {
    return entry != nullptr && entry->changed >= ballot.voter.order;
  };
  // A client may list the history without checksums.
  const bool spent = changed_since(catalog.find(key)) || changed_since(catalog.find(StepKey{key.id, ""}));
  return ballot.is_current(now) && !spent && catalog.contains(ballot.steps, key);
}

Instant supported_since(const ReleaseCatalog& catalog, const Ballot& ballot, const StepKey& key) {
  const CatalogEntry* entry = catalog.find(key);
  const auto since = entry == nullptr ? ballot.since.end() : ballot.since.find(entry->number);
  return since == ballot.since.end() ? ballot.voter.voted_since : since->second;
}

bool may_borrow(const Record& record, const Round& round) {
  const bool has_voters = !record.ballots.empty() || !record.annex.deployers.empty();
  return round.state == State::kGathering && has_voters && takes_ballots(round.plan);
}

std::size_t steps_of_member(const Record& record, const Round& round, const PartyName& party) {
  if (!needs_deployed(record, party) || !may_borrow(record, round)) return round.plan.steps.size();
  const auto ballot = record.ballots.find(party);
  return ballot == record.ballots.end() ? 0 : supported_prefix(record, ballot->second, round.plan);
}

Support::Support(const Record& record, const Round& round) : record_(record), round_(round) {
  std::map<PartyName, const Member*> members;
  const auto rank = [](const Member& member) { return std::pair{!member.absent, member.order}; };
  for (const Member& member : round.members) {
    if (member.standing != Standing::kLive || record.excuses.contains(member.party)) continue;
    const Member*& counting = members[member.party];
    if (counting == nullptr || rank(member) > rank(*counting)) counting = &member;
  }
  for (const auto& [party, member] : members)
    backers_.push_back({member, nullptr, steps_of_member(record, round, party)});
  if (!may_borrow(record, round)) return;
  for (const auto& [party, ballot] : record.ballots) {
    if (members.contains(party) || record.excuses.contains(party)) continue;
    const std::size_t count = supported_prefix(record, ballot, round.plan);
    if (count > 0) backers_.push_back({&ballot.voter, &ballot, count});
  }
}

std::vector<Support::Backer> Support::all_of(std::size_t index) const {
  std::vector<Backer> backers = backers_;
  std::erase_if(backers, [&](const Backer& backer) { return backer.steps <= index; });
  return backers;
}

std::vector<Support::Backer> Support::of(std::size_t index) const {
  const std::set<PartyName>& roster = round_.effective.roster;
  std::vector<Backer> backers = all_of(index);
  std::erase_if(backers, [&](const Backer& one) { return !roster.empty() && !roster.contains(one.member->party); });
  return backers;
}

const Ballot* Support::unmet(std::size_t index, std::span<const Backer> backers) const {
  std::vector<const Quorum*> met;
  for (const Backer& backer : backers_) {
    if (backer.lent == nullptr || backer.steps <= index) continue;
    const Quorum& asked = backer.lent->asked;
    if (std::ranges::any_of(met, [&](const Quorum* quorum) { return *quorum == asked; })) continue;
    if (!meets(effective_quorum(record_, asked), backers)) return backer.lent;
    met.push_back(&asked);
  }
  return nullptr;
}

const Ballot* Support::unmet(std::size_t index) const { return unmet(index, all_of(index)); }

bool Support::is_enough(std::size_t index, std::span<const Backer> backers) const {
  return round_.effective.parties > 0 && meets(round_.effective, backers) && unmet(index, backers) == nullptr;
}

std::size_t Support::steps_with_quorum() const {
  std::set<std::size_t> changes{0};  // the steps at which the backers change
  for (const Backer& backer : backers_) changes.insert(backer.steps);
  for (const std::size_t index : changes) {
    if (index < round_.plan.steps.size() && !is_enough(index, all_of(index))) return index;
  }
  return round_.plan.steps.size();
}

Support::Arrival Support::arrival_of(const Member& member, const StepKey& key) const {
  const bool member_votes = member.vote_until != Instant{};
  Instant since = member.voted_since != Instant{} ? member.voted_since : member.joined_at;
  std::optional<Instant> voted_since;  // can be later than `since`, if a process waited before its party voted
  if (member_votes) voted_since = since;
  const auto ballot = record_.ballots.find(member.party);
  if (takes_ballots(round_.plan) && ballot != record_.ballots.end() &&
      supports(*record_.catalog, ballot->second, key, record_.now)) {
    const Instant voted = supported_since(*record_.catalog, ballot->second, key);
    since = needs_deployed(record_, member.party) ? voted : std::min(since, voted);
    voted_since = member_votes ? since : voted;
  }
  if (!voted_since) return {since, Arrival::Kind::kProcess};
  const VoteTerms* terms = terms_of(record_, member.party);
  const bool has_terms = terms != nullptr && terms->since <= *voted_since;
  return {since, has_terms ? Arrival::Kind::kVote : Arrival::Kind::kVoteWithoutTerms};
}

Support::Arrival Support::deciding(std::size_t index) const {
  const StepKey key = key_of(round_.plan.steps[index]);
  std::multimap<Arrival, Backer> arrivals;
  for (const Backer& backer : all_of(index)) arrivals.emplace(arrival_of(*backer.member, key), backer);
  Arrival last{record_.now};
  std::vector<Backer> arrived;
  for (const auto& [arrival, backer] : arrivals) {
    if (arrived.empty() || arrival.at != last.at) last = arrival;  // of simultaneous arrivals, a vote decides
    arrived.push_back(backer);
    if (arrived.size() >= round_.effective.parties && is_enough(index, arrived)) break;
  }
  return last;
}

std::size_t voted_steps(const Record& record, const Round& round) {
  if (!may_borrow(record, round)) return quorum_complete(record, round) ? round.plan.steps.size() : 0;
  return gated_prefix(round.plan, Support(record, round).steps_with_quorum());
}

}  // namespace syzygy::round
