#include "round/election.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "round/gate.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

bool able(const Member& member, Instant now) {
  return is_present(member) && member.may_apply && member.declined_until <= now;
}

void grant(Draft& draft, Round& round, const Member& member, bool settle) {
  draft.record.token = draft.record.token.next();
  Grant given;
  given.incarnation = member.incarnation;
  given.party = member.party;
  given.token = draft.record.token;
  given.settle = settle;
  given.lease_ttl = member.lease_ttl;
  // The member's lease, not a fresh one, so that an applier that died before its election is detected as early as a
  // member would be.
  given.lease_until = member.lease_until;
  given.graced = member.graced;
  const std::string why = settle                              ? "to determine the outcome; no waiting party can resume"
                          : round.state == State::kRecovering ? "to take over from the previous applier"
                                                              : "the quorum is complete";
  const IncarnationId incarnation = member.incarnation;
  draft.move(round, State::kElected, why);
  if (!draft.broken.empty()) return;
  round.grant = std::move(given);
  if (!round.elected_at) round.elected_at = draft.now;
  Event& event = draft.note(EventKind::kApplierGranted, &round);
  event.party = round.grant->party;
  event.incarnation = incarnation;
  event.token = draft.record.token;
  event.text = settle ? "settle" : "";
}

// Lent ballots become members and the gate's inputs are stored, so that nothing later changes why it was elected.
void freeze(Draft& draft, Round& round) {
  const Record& record = draft.record;
  if (!is_gated(round.plan)) return;
  round.tolerates = named_releases(record, round);
  const auto overridden = [&](const Step& step) { return record.gate.opened->waiver.steps.contains(tag_of(step)); };
  if (record.gate.opened && std::ranges::any_of(round.plan.steps, overridden)) {
    round.gate_opened = record.gate.opened->waiver.actor + ": " + record.gate.opened->waiver.reason;
  }
  std::vector<Member> lent;
  for (const Support::Backer& backer : Support(record, round).of(round.plan.steps.size() - 1)) {
    if (backer.lent != nullptr) lent.push_back(*backer.member);
  }
  for (Member& member : lent) {
    member.incarnation.value += "/lent";  // its process may be waiting in another round
    member.absent = true;
    member.may_apply = false;
    member.has_from = 0;
    draft.note(EventKind::kPartyJoined, &round, member).text = "its vote contains these migrations";
    round.members.push_back(std::move(member));
  }
}

// Whether every party of the round would also count in a round for a prefix of its plan.
bool all_would_follow(const Record& record, const Round& round) {
  return std::ranges::all_of(round.members, [&](const Member& member) {
    if (member.standing != Standing::kLive) return true;
    if (!member.absent) return member.accepts_prefix;
    const auto ballot = record.ballots.find(member.party);
    return ballot != record.ballots.end() && ballot->second.is_current(record.now);
  });
}

Outcome judged(std::string message, const Round& round) {
  Outcome outcome;
  outcome.message = std::move(message);
  if (round.last_run) {
    outcome.applier = round.last_run->party;
    outcome.token = round.last_run->token;
  }
  return outcome;
}

bool anybody_able_ever(const Round& round) {
  return std::ranges::any_of(round.members, [](const Member& m) { return is_present(m) && m.may_apply; });
}

// Elects an heir for a RECOVERING round, or else a settler, or else ends the round if it can.
void recover(Draft& draft, Round& round) {
  const Member* next = round.sever ? nullptr : heir(round, draft.now);
  if (next != nullptr) return grant(draft, round, *next, false);
  if (!round.last_run) {
    // Nothing has run, so the target need not be checked.
    const std::string why = anybody_able_ever(round) ? "every party that could apply the plan declined"
                                                     : "no remaining party can apply the plan";
    draft.conclude(round, State::kFailed, judged(why + "; nothing was applied", round));
    return;
  }
  if (round.sever && round.last_run->ended) {
    draft.conclude(round, State::kFailed,
                   judged("aborted by " + round.sever->actor + ": " + round.sever->reason, round));
    return;
  }
  // The heir of a severed round only settles it, as does a member of any other round.
  const Member* looks = round.sever ? heir(round, draft.now) : nullptr;
  if (looks == nullptr) looks = settler(draft.record, round, draft.now);
  if (looks != nullptr) return grant(draft, round, *looks, true);
  if (round.last_run->ended && !anybody_able_ever(round)) {
    draft.conclude(
        round, State::kFailed,
        judged(
            "the applier " + round.last_run->party.value +
                " exited, and no other party is waiting to take over; the migrations that it committed remain applied",
            round));
    return;
  }
  if (!round.last_run->fenced && !round.last_run->ended && !round.sever) {
    draft.conclude(round, State::kIndeterminate,
                   judged(lost_applier(round) +
                              " was lost during an unfenced run, and no waiting party can check whether its database "
                              "sessions have ended" +
                              kResolveAdvice,
                          round));
  }
}

}  // namespace

const Member* first_applier(const Record& record, const Round& round, Instant now) {
  const Member* best = nullptr;
  for (const Member& member : round.members) {
    if (!able(member, now)) continue;
    const MemberStanding standing = standing_of(record, round, member);
    if (standing != MemberStanding::kCounted) continue;
    if (round.completed_by == member.incarnation) return &member;
    if (best == nullptr || member.order > best->order) best = &member;
  }
  return best;
}

const Member* heir(const Round& round, Instant now) {
  const Member* best = nullptr;
  const auto rank = [&](const Member& m) {
    const bool was_lost = round.last_run && round.last_run->incarnation == m.incarnation;
    return std::tuple(!was_lost, -static_cast<std::int64_t>(m.has_from), m.order);
  };
  for (const Member& member : round.members) {
    if (!able(member, now)) continue;
    if (round.remaining_from && member.has_from > *round.remaining_from) continue;
    if (best == nullptr || rank(member) > rank(*best)) best = &member;
  }
  return best;
}

const Member* settler(const Record& record, const Round& round, Instant now) {
  const Member* best = nullptr;
  const auto consider = [&](const Member& member) {
    if (able(member, now) && (best == nullptr || member.order > best->order)) best = &member;
  };
  for (const Member& guest : record.guests) consider(guest);
  for (const Round& other : record.rounds) {
    if (other.id == round.id || other.state != State::kGathering) continue;
    for (const Member& member : other.members) consider(member);
  }
  // Finally, its own members: one that lacks a remaining step can still check the target.
  if (best == nullptr) {
    for (const Member& member : round.members) consider(member);
  }
  return best;
}

void elect(Draft& draft) {
  // Invariant 15: a grant from the lost epoch may still be in use.
  if (draft.record.resync) return;
  if (draft.now < draft.settings.quiet_until) return;
  if (Round* round = draft.holder()) {
    if (round->state == State::kRecovering) recover(draft, *round);
    if (draft.holder() != nullptr) return;
  }
  std::vector<std::pair<Round*, std::size_t>> prefixes;
  for (Round& round : draft.record.rounds) {
    if (round.state != State::kGathering) continue;
    const std::size_t ready = ready_steps(draft.record, round, draft.now);
    const Member* chosen = ready > 0 ? first_applier(draft.record, round, draft.now) : nullptr;
    if (chosen == nullptr) continue;
    if (ready == round.plan.steps.size()) {
      const Member applier = *chosen;
      freeze(draft, round);
      return grant(draft, round, applier, false);
    }
    if (all_would_follow(draft.record, round)) prefixes.emplace_back(&round, ready);
  }
  for (const auto& [round, ready] : prefixes) {
    round->prefix = ready;
    draft.end(*round, State::kSuperseded,
              "the migrations up to " + round->plan.steps[ready - 1].id.value + " can be applied first");
  }
}

}  // namespace syzygy::round
