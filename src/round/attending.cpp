// Presences: instances of the application come, stay and end; operators say what nobody else can know.
#include <algorithm>
#include <utility>

#include "round/gate.h"
#include "round/planted.h"
#include "round/rules.h"

namespace syzygy::round {
namespace {

constexpr std::size_t kGoneMax = 64;  // releases whose end is remembered: the newest

bool runs(const ReleaseGate& gate, const PartyName* party, const ReleaseName& release) {
  return std::ranges::any_of(gate.presences.all(), [&](const auto& entry) {
    return entry.second.release == release && (party == nullptr || entry.second.party == *party);
  });
}

// It is known to have ended.
void remove(Draft& draft, const std::string& instance) {
  ReleaseGate& gate = draft.record.gate;
  auto node = gate.presences.change().extract(instance);
  if (node.empty()) return;
  const Presence& was = node.mapped();
  if (!runs(gate, &was.party, was.release)) {
    Event& event = draft.note(EventKind::kReleaseGone);
    event.party = was.party;
    event.text = was.release.value;
  }
  if (runs(gate, nullptr, was.release)) return;
  gate.gone[was.release] = draft.now;
  if (gate.gone.size() <= kGoneMax) return;
  gate.gone.erase(std::ranges::min_element(gate.gone, {}, [](const auto& entry) { return entry.second; }));
}

// The round under way whose steps an instance of `release` does not survive, or nullptr.
const Round* held_against(const Draft& draft, const ReleaseName& release) {
  if (draft.record.gate.mode != GateMode::kEnforce) return nullptr;
  for (const Round& round : draft.record.rounds) {
    if (holds_target(round.state) && is_gated(round.plan) && !round.tolerates.empty() &&
        !round.tolerates.contains(release)) {
      return &round;
    }
  }
  return nullptr;
}

// The newest plan that succeeded and did not count on `release`.
const Round* moved_past(const Record& record, const ReleaseName& release) {
  const auto newer = [&](const Round& round) {
    return round.state == State::kSucceeded && !round.tolerates.empty() && !round.tolerates.contains(release);
  };
  for (auto round = record.rounds.rbegin(); round != record.rounds.rend(); ++round) {
    if (newer(*round)) return &*round;
  }
  return record.past && newer(*record.past) ? &*record.past : nullptr;
}

// An event for each release of a party, however many of its instances it is about.
void note_once(Draft& draft, EventKind kind, const Presence& presence) {
  const auto said = [&](const Event& event) {
    return event.kind == kind && event.party == presence.party && event.text == presence.release.value;
  };
  if (std::ranges::any_of(draft.events, said)) return;
  Event& event = draft.note(kind);
  event.party = presence.party;
  event.text = presence.release.value;
}

std::optional<Instant> first_to_end(const ReleaseGate& gate) {
  std::optional<Instant> first;
  for (const auto& [instance, presence] : gate.presences.all()) {
    if (!presence.silent && (!first || presence.lease_until < *first)) first = presence.lease_until;
  }
  return first;
}

void hear_others(Draft& draft, const std::vector<Attend::Heard>& heard) {
  if (heard.empty()) return;
  Presences::Map& presences = draft.record.gate.presences.change();
  for (const Attend::Heard& other : heard) {
    const auto found = presences.find(other.instance);
    if (found == presences.end() || found->second.silent) continue;
    const Instant until = std::min(other.at, draft.now) + draft.settings.presence_lease;
    found->second.lease_until = std::max(found->second.lease_until, until);
  }
}

}  // namespace

void fall_silent(Draft& draft) {
  ReleaseGate& gate = draft.record.gate;
  if (!gate.next_silence || *gate.next_silence > draft.now || PLANTED(silence_unseen)) return;
  for (auto& [instance, presence] : gate.presences.change()) {
    if (presence.silent || presence.lease_until > draft.now) continue;
    presence.silent = true;
    note_once(draft, EventKind::kReleaseSilent, presence);
  }
  gate.next_silence = first_to_end(gate);
}

Reply on_attend(Draft& draft, const Attend& attend) {
  ReleaseGate& gate = draft.record.gate;
  hear_others(draft, attend.heard);
  if (!attend.replaces.empty() && attend.replaces != attend.instance) {
    const Presence* old = gate.presences.find(attend.replaces);
    if (old != nullptr && (old->party == attend.party || PLANTED(replaces_anybodys))) remove(draft, attend.replaces);
  }
  const Presence* known = gate.presences.find(attend.instance);
  if (known != nullptr && (known->party != attend.party || known->release != attend.release)) {
    remove(draft, attend.instance);
    known = nullptr;
  }
  if (attend.ended) {
    if (known != nullptr) remove(draft, attend.instance);
    return done();
  }
  if (known == nullptr) {
    if (gate.presences.all().size() >= draft.settings.presences_max && !PLANTED(presences_without_end)) {
      return refused(
          ErrorCode::kResourceExhausted, "PRESENCES_LIMIT",
          "target " + draft.record.target.value + " has " + std::to_string(gate.presences.all().size()) +
              " instances already, which is the limit; see whether they still run: syzygy presence --target " +
              draft.record.target.value);
    }
    if (!runs(gate, &attend.party, attend.release)) {
      Event& event = draft.note(EventKind::kReleaseCame);
      event.party = attend.party;
      event.text = attend.release.value;
    }
    gate.reporters.insert(attend.party);
    gate.gone.erase(attend.release);
    Presence& fresh = gate.presences.change()[attend.instance];
    fresh.party = attend.party;
    fresh.release = attend.release;
    fresh.since = draft.now;
  }
  const Round* against = PLANTED(lets_old_code_start) ? nullptr : held_against(draft, attend.release);
  Presence& presence = gate.presences.change()[attend.instance];
  if (known == nullptr) presence.held_back = against != nullptr;
  if (against == nullptr) presence.held_back = false;
  presence.host = attend.host;
  presence.lease_until = draft.now + draft.settings.presence_lease;
  if (std::exchange(presence.silent, false)) note_once(draft, EventKind::kReleaseHeard, presence);
  if (!gate.next_silence || *gate.next_silence > presence.lease_until) gate.next_silence = presence.lease_until;
  // Found anew in time, it is never reached while all of them are heard: no waking, and no writing, for nothing.
  if (*gate.next_silence < draft.now + draft.settings.presence_lease / 2) gate.next_silence = first_to_end(gate);

  Reply reply = done();
  reply.lease_until = presence.lease_until;
  if (presence.held_back) {
    reply.verdict = Verdict::kStop;
    reply.round = against->id;
    reply.notice = "round " + against->id.value + " applies a migration that release " + attend.release.value +
                   " does not survive; the application should not start before that has ended";
  } else if (const Round* past = moved_past(draft.record, attend.release)) {
    reply.notice = "the schema is newer than release " + attend.release.value + ": a plan up to " +
                   past->plan.steps.back().id.value + " was applied that did not count on it";
  }
  return reply;
}

Reply on_set_gate(Draft& draft, const SetGate& set) {
  Record& record = draft.record;
  ReleaseGate& gate = record.gate;
  const auto say = [&](const std::string& what, const PartyName& party = {}) {
    Event& event = draft.note(EventKind::kGateSet);
    event.party = party;
    event.actor = set.actor;
    event.text = what + ": " + set.reason;
  };
  std::vector<std::string> gone;
  if (!set.confirm_gone.empty()) {
    std::string live;
    for (const auto& [instance, presence] : gate.presences.all()) {
      if (instance != set.confirm_gone && presence.party.value != set.confirm_gone) continue;
      if (!presence.silent && !PLANTED(buries_the_living)) {
        live = instance;
      } else {
        gone.push_back(instance);
      }
    }
    if (gone.empty() && !live.empty()) {
      return refused(ErrorCode::kFailedPrecondition, "PRESENCE_LIVE",
                     "instance " + live + " was heard of less than " +
                         std::to_string(draft.settings.presence_lease.count() / 1'000) +
                         " s ago: it runs; end it, and its sidecar says so by itself");
    }
    if (gone.empty()) {
      return refused(ErrorCode::kNotFound, "PRESENCE_UNKNOWN",
                     "target " + record.target.value + " has no silent instance called " + set.confirm_gone +
                         ", and none of a party of that name; see syzygy presence --target " + record.target.value);
    }
  }
  std::vector<Round*> waiting;
  if (set.open || set.confirm_unreported) {
    for (Round& round : record.rounds) {
      if (round.state == State::kGathering && is_gated(round.plan)) waiting.push_back(&round);
    }
    if (waiting.empty()) {
      return refused(ErrorCode::kNotFound, "NOTHING_GATED",
                     "no round of target " + record.target.value + " gathers that would wait for the release gate");
    }
  }
  if (set.mode) {
    gate.mode = *set.mode;
    gate.actor = gate.mode == GateMode::kEnforce ? "" : set.actor;
    gate.reason = gate.mode == GateMode::kEnforce ? "" : set.reason;
    say("the release gate's mode is " + std::string(to_string(gate.mode)));
  }
  for (Round* round : waiting) {
    if (set.open) round->gate_opened = set.actor + ": " + set.reason;
    if (set.confirm_unreported) round->unreported_gone = draft.now;
  }
  if (set.open) say("the release gate is open for what gathers now");
  if (set.confirm_unreported) say("old code without a sidecar is confirmed to have stopped");
  for (const std::string& instance : gone) remove(draft, instance);
  if (!gone.empty()) say(std::to_string(gone.size()) + " silent of " + set.confirm_gone + " confirmed gone");
  if (!set.forget.empty()) {
    std::vector<std::string> his;
    for (const auto& [instance, presence] : gate.presences.all()) {
      if (presence.party == set.forget) his.push_back(instance);
    }
    for (const std::string& instance : his) remove(draft, instance);
    gate.reporters.erase(set.forget);
    say("the reports of " + set.forget.value + " are forgotten", set.forget);
  }
  if (!set.exempt.empty()) {
    if (set.exempt_for.count() > 0) {
      gate.exempt[set.exempt] = Excuse{draft.now + set.exempt_for, set.reason, set.actor};
      say(set.exempt.value + " need not report its instances", set.exempt);
    } else if (gate.exempt.erase(set.exempt) > 0) {
      say(set.exempt.value + " has to report its instances again", set.exempt);
    }
  }
  return done();
}

}  // namespace syzygy::round
