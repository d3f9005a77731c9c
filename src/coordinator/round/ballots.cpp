// Ballots: each party's latest vote, as the set of migrations that it is for (PROTOCOL.md, "Voting").
#include <algorithm>
#include <set>
#include <utility>

#include "round/gate.h"
#include "round/rules.h"
#include "round/support.h"

namespace syzygy::round {
namespace {

constexpr std::size_t kIncarnationsMax = 16;  // in each of a ballot's two lists
constexpr Duration kEndedBallotKept = std::chrono::days{30};

bool may_still_wait(const Record& record, const IncarnationId& incarnation) {
  return std::ranges::any_of(record.rounds, [&](const Round& round) {
    return round.state == State::kGathering && std::ranges::any_of(round.members, [&](const Member& member) {
             return member.incarnation == incarnation && member.standing != Standing::kLeft && !member.absent;
           });
  });
}

// A full list drops a waiting process last, because only the list shows that this process came to vote.
void append(const Record& record, std::vector<IncarnationId>& list, const IncarnationId& incarnation) {
  std::erase(list, incarnation);
  if (list.size() >= kIncarnationsMax) {
    const auto gone = std::ranges::find_if(list, [&](const auto& one) { return !may_still_wait(record, one); });
    list.erase(gone != list.end() ? gone : list.begin());
  }
  list.push_back(incarnation);
}

// The processes of a replaced vote must not keep counting for it.
void dismiss(Draft& draft, const Ballot& ballot, const std::string& why) {
  for (Round& round : draft.record.rounds) {
    if (round.state != State::kGathering) continue;
    for (Member& member : round.members) {
      if (member.standing != Standing::kLive || std::ranges::count(ballot.replaced, member.incarnation) == 0) continue;
      end_vote(draft, round, member, why);
      if (member.standing == Standing::kLeft) continue;
      member.standing = Standing::kLeft;
      draft.note(EventKind::kPartyLeft, &round, member).text = why;
    }
  }
}

// Also clears an expired ballot, whose steps would otherwise be reported as waiting for a new vote.
void end_ballot(Ballot& ballot, Instant now) {
  ballot.voter.vote_until = std::min(ballot.voter.vote_until, now);
  ballot.steps = {};
  ballot.since.clear();
}

bool supported_before_expiry(const ReleaseCatalog& catalog, const Ballot& ballot, const StepKey& key) {
  return supports(catalog, ballot, key, Instant{});
}

void inherit(const Draft& draft, const Ballot& before, Ballot& ballot) {
  const ReleaseCatalog& catalog = *draft.record.catalog;
  for (const auto& [key, entry] : catalog.steps) {
    if (!is_pending_and_gated(catalog, key, entry)) continue;
    if (supports(catalog, before, key, draft.now) && catalog.contains(ballot.steps, key)) {
      ballot.since[entry.number] = supported_since(catalog, before, key);
    }
  }
}

// Drops the oldest ballot whose party is in no round, if there is one. Without its ballot, a member's vote could not be
// suspended, and might not restart the hold.
void drop_spare_ballot(Record& record) {
  std::set<PartyName> members;
  for (const Round& round : record.rounds) {
    for (const Member& member : round.members) {
      if (member.standing == Standing::kLive) members.insert(member.party);
    }
  }
  const auto worth = [&](const auto& entry) {
    return std::pair{members.contains(entry.first), entry.second.voter.order};
  };
  const auto least = std::ranges::min_element(record.ballots, {}, worth);
  if (!members.contains(least->first)) record.ballots.erase(least);
}

}  // namespace

bool is_replaced(const Record& record, const Join& join) {
  const auto ballot = record.ballots.find(join.party);
  return join.vote_for.count() > 0 && ballot != record.ballots.end() &&
         std::ranges::count(ballot->second.replaced, join.request.incarnation) > 0;
}

bool cast_ballot(Draft& draft, Member voter, StepSet steps, const Quorum& asked, AskedTerms terms) {
  Record& record = draft.record;
  Ballot ballot;
  ballot.voter = std::move(voter);
  ballot.voter.order = ++record.order;
  ballot.voter.joined_at = ballot.voter.voted_since = draft.now;
  ballot.steps = std::move(steps);
  ballot.asked = asked;
  std::optional<VoteTerms> terms_before;
  bool changed = true;
  if (const auto found = record.ballots.find(ballot.voter.party); found != record.ballots.end()) {
    const Ballot& before = found->second;
    if (const VoteTerms* known = terms_of(record, found->first)) terms_before = *known;
    // A process that joins again says nothing about a rollback since its first join.
    if (std::ranges::count(before.casters, ballot.voter.incarnation) > 0) terms.deployed = false;
    inherit(draft, before, ballot);
    ballot.replaced = before.replaced;
    const bool same =
        before.voter.release == ballot.voter.release && before.steps == ballot.steps && before.asked == asked;
    for (const IncarnationId& caster : before.casters) {
      if (caster != ballot.voter.incarnation) append(draft.record, same ? ballot.casters : ballot.replaced, caster);
    }
    changed = !same || !before.is_current(draft.now);
  } else if (record.ballots.size() >= draft.settings.parties_max) {
    drop_spare_ballot(record);
  }
  std::erase(ballot.replaced, ballot.voter.incarnation);
  append(draft.record, ballot.casters, ballot.voter.incarnation);
  dismiss(draft, ballot, "the party voted again");
  const PartyName party = ballot.voter.party;
  record.ballots[party] = std::move(ballot);
  set_terms(record, party, terms_before, terms);
  return changed;
}

void revoke_ballot(Draft& draft, Ballot& ballot, const std::string& why) {
  end_ballot(ballot, draft.now);
  for (const IncarnationId& caster : std::exchange(ballot.casters, {})) append(draft.record, ballot.replaced, caster);
  dismiss(draft, ballot, why);
  for (Round& round : draft.record.rounds) {
    for (Member& member : round.members) {
      if (round.state == State::kGathering && member.party == ballot.voter.party) end_vote(draft, round, member, why);
    }
  }
}

void end_ballots(Draft& draft) {
  for (auto& [party, ballot] : draft.record.ballots) end_ballot(ballot, draft.now);
}

void revoke_ballots_for(Draft& draft, const Plan& plan) {
  if (!takes_ballots(plan)) return;
  for (auto& [party, ballot] : draft.record.ballots) {
    const auto supported = [&](const Step& step) {
      return is_gated(plan, step) && supported_before_expiry(*draft.record.catalog, ballot, key_of(step));
    };
    if (std::ranges::any_of(plan.steps, supported)) revoke_ballot(draft, ballot, "its vote was aborted");
  }
}

std::vector<PartyName> revoke_pending_ballots(Draft& draft) {
  const ReleaseCatalog& catalog = *draft.record.catalog;
  std::vector<PartyName> parties;
  for (auto& [party, ballot] : draft.record.ballots) {
    const auto supported = [&](const auto& step) {
      return is_pending_and_gated(catalog, step.first, step.second) &&
             supported_before_expiry(catalog, ballot, step.first);
    };
    if (std::ranges::none_of(catalog.steps, supported)) continue;
    revoke_ballot(draft, ballot, "its vote was aborted");
    parties.push_back(party);
  }
  return parties;
}

Manifest retained_steps(const Record& record, const PartyName& party, const StepSet& shipped) {
  const ReleaseCatalog& catalog = *record.catalog;
  const auto ballot = record.ballots.find(party);
  Manifest retained;
  if (ballot == record.ballots.end()) return retained;
  for (const auto& [key, entry] : catalog.steps) {
    if (!entry.applied && !catalog.is_applied(key.id) && supports(catalog, ballot->second, key, record.now) &&
        catalog.contains(shipped, key) && ballot->second.steps.lists(entry.number)) {
      retained.steps.push_back({key.id, key.checksum, entry.stage});
    }
  }
  return retained;
}

bool narrow_ballot(Draft& draft, const PartyName& party, const ReleaseName& release, const StepSet& shipped) {
  const auto found = draft.record.ballots.find(party);
  if (found == draft.record.ballots.end()) return false;
  Ballot& ballot = found->second;
  const auto is_lacked = [&](const auto& step) {
    const ReleaseCatalog& catalog = *draft.record.catalog;
    return ballot.steps.lists(step.second.number) && is_pending_and_gated(catalog, step.first, step.second) &&
           supports(catalog, ballot, step.first, draft.now) && !catalog.contains(shipped, step.first);
  };
  if (std::ranges::none_of(draft.record.catalog->steps, is_lacked)) return false;
  const Ballot before = ballot;
  const Manifest retained = retained_steps(draft.record, party, shipped);
  StepSet steps = retained.steps.empty() ? StepSet{} : learn_release(draft, {}, retained, false);
  const std::string why = "its vote ended for the migrations that " +
                          (release.empty() ? "its pipeline's release" : "release " + release.value) + " lacks";
  revoke_ballot(draft, ballot, why);
  ballot.steps = std::move(steps);
  ballot.since = before.since;
  ballot.voter.vote_until = before.voter.vote_until;
  Event& event = draft.note(EventKind::kVoteStands);
  event.party = party;
  event.text = why;
  return true;
}

bool amend_ballot(Draft& draft, const Member& voter, const StepSet& shipped, const Quorum& asked) {
  const auto found = draft.record.ballots.find(voter.party);
  if (found == draft.record.ballots.end() || !found->second.is_current(draft.now)) return false;
  Ballot& ballot = found->second;
  std::erase(ballot.casters, voter.incarnation);  // or it would be dismissed with the others
  const bool narrowed = narrow_ballot(draft, voter.party, voter.release, shipped);
  append(draft.record, ballot.casters, voter.incarnation);
  ballot.voter.hold = voter.hold;
  ballot.voter.unattended = voter.unattended;
  set_vote_expiry(draft.record, ballot, voter.vote_until);
  const bool other_quorum = std::exchange(ballot.asked, asked) != asked;
  return narrowed || other_quorum;
}

void forget_old_ballots(Draft& draft) {
  std::erase_if(draft.record.ballots, [&](const auto& entry) { return forget_at(entry.second) <= draft.now; });
}

Instant forget_at(const Ballot& ballot) { return ballot.voter.vote_until + kEndedBallotKept; }

}  // namespace syzygy::round
