#include "round/view.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "round/election.h"
#include "round/gate.h"
#include "round/support.h"

namespace syzygy::round {

std::string_view to_string(State state) {
  switch (state) {
    case State::kGathering:
      return "GATHERING";
    case State::kElected:
      return "ELECTED";
    case State::kApplying:
      return "APPLYING";
    case State::kRecovering:
      return "RECOVERING";
    case State::kSucceeded:
      return "SUCCEEDED";
    case State::kFailed:
      return "FAILED";
    case State::kIndeterminate:
      return "INDETERMINATE";
    case State::kExpired:
      return "EXPIRED";
    case State::kDissolved:
      return "DISSOLVED";
    case State::kSuperseded:
      return "SUPERSEDED";
  }
  return "UNKNOWN";
}

const Member* counting_member(const Round& round, const PartyName& party) {
  const Member* newest = nullptr;
  const auto rank = [](const Member& m) { return std::pair{!m.absent, m.order}; };
  for (const Member& member : round.members) {
    if (member.party == party && member.standing == Standing::kLive &&
        (newest == nullptr || rank(member) > rank(*newest))) {
      newest = &member;
    }
  }
  return newest;
}

MemberStanding standing_of(const Record& record, const Round& r, const Member& member) {
  if (member.standing == Standing::kLeft) return MemberStanding::kLeft;
  if (member.standing == Standing::kLapsed) return MemberStanding::kLapsed;
  if (counting_member(r, member.party) != &member) return MemberStanding::kReplaced;
  // A current excuse does not apply to a finished round.
  if (record.excuses.contains(member.party) && !is_final(r.state)) return MemberStanding::kExcused;
  if (!r.effective.roster.empty() && !r.effective.roster.contains(member.party)) return MemberStanding::kSurplus;
  return MemberStanding::kCounted;
}

std::vector<PartyName> counted(const Record& record, const Round& r) {
  std::vector<const Member*> members;
  for (const Member& member : r.members) {
    if (member.standing != Standing::kLive || record.excuses.contains(member.party)) continue;
    if (!r.effective.roster.empty() && !r.effective.roster.contains(member.party)) continue;
    if (steps_of_member(record, r, member.party) == r.plan.steps.size()) members.push_back(&member);
  }
  if (may_borrow(record, r)) {
    for (const Support::Backer& backer : Support(record, r).of(r.plan.steps.size() - 1)) {
      if (backer.lent != nullptr) members.push_back(backer.member);
    }
  }
  std::ranges::sort(members, {}, [](const Member* m) { return m->order; });
  std::set<std::string_view> seen;
  std::vector<PartyName> parties;
  for (const Member* member : members) {
    if (seen.insert(member->party.value).second) parties.push_back(member->party);
  }
  return parties;
}

std::vector<PartyName> missing(const Record& record, const Round& r) {
  std::set<PartyName> absent = r.effective.roster;
  for (const PartyName& party : counted(record, r)) absent.erase(party);
  return {absent.begin(), absent.end()};
}

bool quorum_complete(const Record& record, const Round& r) {
  if (may_borrow(record, r)) return Support(record, r).steps_with_quorum() == r.plan.steps.size();
  // The whole roster is present exactly when the count equals its size. The cheap comparison comes first, because this
  // runs for every join of a large round.
  return r.effective.parties > 0 && r.members.size() >= r.effective.parties &&
         counted(record, r).size() >= r.effective.parties;
}

std::string waits_for(const Record& record, const Round& r, Instant now) {
  if (record.resync && !is_final(r.state) && r.state != State::kIndeterminate) {
    return "the target is resynchronising: " + record.resync->why;
  }
  if (r.state == State::kRecovering) {
    return r.sever ? "the round was aborted, and its run is not yet confirmed to have stopped"
                   : "the applier was lost; waiting for a party that can check the database";
  }
  if (r.state != State::kGathering || voted_steps(record, r) == 0) return {};
  if (const Round* holding = holder(record)) {
    return "the target is held by round " + holding->id.value + ", which is " + std::string(to_string(holding->state));
  }
  if (ready_steps(record, r, now) == 0) {
    return "the release gate is closed: " + why_not_clear(look_at_gate(record, r, now));
  }
  if (first_applier(record, r, now) != nullptr) {  // a client that cannot apply a prefix waits for the whole plan
    const GateView view = look_at_gate(record, r, now);
    return view.shut ? "the release gate is closed: " + why_not_clear(view) : "";
  }
  const bool waits = std::ranges::any_of(r.members, [](const Member& member) { return is_present(member); });
  return waits ? "no waiting party may apply"
               : "all parties have voted, but no process is waiting; the next migrate run applies";
}

bool lost_an_applier(const Event& event) {
  return event.kind == EventKind::kRoundMoved && event.to == State::kRecovering &&
         event.text.starts_with(kLeaseOfApplierOver);
}

std::string lost_applier(const Round& round) {
  const PartyName& party = round.last_run->party;
  return party.empty() ? "an unknown applier" : "the applier " + party.value;
}

std::string first_difference(const Plan& a, const Plan& b) {
  if (a.stage != b.stage) {
    return "stage " + std::string(to_string(a.stage)) + " versus " + std::string(to_string(b.stage));
  }
  if (a.opaque != b.opaque) return "one of the plans is opaque";
  if (a.on_applier_lost != b.on_applier_lost) return "their --on-applier-lost policies differ";
  const std::size_t common = std::min(a.steps.size(), b.steps.size());
  for (std::size_t i = 0; i < common; ++i) {
    const Step& x = a.steps[i];
    const Step& y = b.steps[i];
    if (x == y) continue;
    if (x.id != y.id) return "step " + std::to_string(i + 1) + ": " + x.id.value + " versus " + y.id.value;
    if (x.content != y.content) {
      // The first half of the checksum covers the file before placeholders are substituted
      // (src/migration/source/placeholders.h).
      const std::size_t half = x.content.size() / 2;
      const bool same_file = half == 32 && x.content.substr(0, half) == y.content.substr(0, half);
      return "step " + x.id.value + (same_file ? ": its placeholder values differ" : ": its checksum differs");
    }
    return "step " + x.id.value + ": its direction, stage or transaction mode differs";
  }
  if (a.steps.size() == b.steps.size()) return "no step differs";
  const Plan& longer = a.steps.size() > b.steps.size() ? a : b;
  return "step " + longer.steps[common].id.value + ": only one of the plans has it";
}

namespace {
// Upper bounds of the encoded sizes, with names of 200 bytes and texts of 4 kB.
constexpr std::size_t kStepBytes = 450;
constexpr std::size_t kMemberBytes = 1'400;
constexpr std::size_t kAnsweredBytes = 400;
constexpr std::size_t kVisitBytes = 850;
constexpr std::size_t kExcuseBytes = 4'600;
constexpr std::size_t kRoundBytes = 20'000;  // outcome, sever, progress and diverged rounds
constexpr std::size_t kPartyBytes = 210;     // of a roster, or one that acknowledged
constexpr std::size_t kNumberPairBytes = 20;
}  // namespace

std::size_t weight(const Record& record) {
  std::size_t bytes = kRoundBytes + record.guests.size() * kMemberBytes + record.answered.size() * kAnsweredBytes +
                      record.visits.size() * kVisitBytes + record.excuses.size() * kExcuseBytes;
  if (record.pin) bytes += record.pin->quorum.roster.size() * kPartyBytes;
  const auto add = [&](const Round& round) {
    bytes += kRoundBytes + round.plan.steps.size() * kStepBytes + round.members.size() * kMemberBytes;
    bytes += (round.asked.roster.size() + round.effective.roster.size() + round.acknowledged.size()) * kPartyBytes;
  };
  for (const Round& round : record.rounds) add(round);
  if (record.past) add(*record.past);
  bytes += (record.history.steps.size() + record.gate.reporters.size() + record.gate.gone.size()) * kPartyBytes +
           record.gate.exempt.size() * kExcuseBytes + record.step_names.size() * (kStepBytes + kPartyBytes);
  bytes += record.catalog->bytes() + record.gate.rejected.size() * 2 * kPartyBytes;
  for (const auto& [party, ballot] : record.ballots) {
    bytes += kMemberBytes + (ballot.steps.ranges.size() + ballot.since.size()) * kNumberPairBytes +
             (1 + ballot.asked.roster.size() + ballot.casters.size() + ballot.replaced.size()) * kPartyBytes;
  }
  const auto add_waiver = [&](const Waiver& waiver) { bytes += kExcuseBytes + waiver.steps.size() * kStepBytes; };
  if (const auto& opened = record.gate.opened) {
    add_waiver(opened->waiver);
    bytes += opened->parties.size() * kPartyBytes;
    for (const std::string& instance : opened->instances) bytes += instance.size() + 2;
  }
  bytes += (record.annex.callers.size() + 2 * record.annex.rejected_from.size()) * kPartyBytes;
  for (const auto& [party, rollout] : record.annex.rollouts) bytes += (1 + rollout.releases.size()) * kPartyBytes;
  for (const auto& [party, deployments] : record.annex.deployments) {
    bytes += 2 * kPartyBytes;
    for (const ReleaseName& release : deployments.voted) bytes += 2 * (release.value.size() + 2);
  }
  bytes += record.annex.terms.size() * 2 * kPartyBytes + record.annex.decided.size() * kStepBytes +
           record.annex.failures.size() * kRoundBytes;
  const auto add_set = [&](const StepSet& set) {
    bytes += set.floor.value.size() + (2 + set.ranges.size()) * kNumberPairBytes;
  };
  for (const auto& [party, runs] : record.annex.past_runs) {
    bytes += kPartyBytes;
    for (const PastRun& run : runs) {
      bytes += run.release.value.size() + run.vote_release.value.size();
      add_set(run.voted);
    }
  }
  for (const auto& [name, reused] : record.annex.reused_names) {
    bytes += kPartyBytes;
    for (const ReusedName::Former& former : reused.former) add_set(former.steps);
    if (reused.original) add_set(*reused.original);
  }
  bytes += record.annex.summaries.size() * (kStepBytes + kPartyBytes) + record.annex.index_steps.size() * kStepBytes;
  for (const auto& [tag, backfill] : record.annex.backfills) bytes += (1 + backfill.holds.size()) * kStepBytes;
  if (record.gate.unreported) add_waiver(*record.gate.unreported);
  if (record.gate.paused) add_waiver(*record.gate.paused);
  for (const auto& [pattern, waiver] : record.gate.compatible) add_waiver(waiver);
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    bytes += instance.size() + presence.party.value.size() + presence.release.value.size() + presence.host.size() + 40;
  }
  return bytes;
}

std::size_t weight_of_joining(const Plan* opens) {
  return (opens != nullptr ? kRoundBytes + opens->steps.size() * kStepBytes : 0) + kMemberBytes + kAnsweredBytes;
}

const Round* holder(const Record& record) {
  for (const Round& round : record.rounds) {
    if (holds_target(round.state)) return &round;
  }
  return nullptr;
}

}  // namespace syzygy::round
