// Presences: instances of the application start, report and end, fall silent, or have their reports rejected.
#include <algorithm>
#include <utility>

#include "base/reasons.h"
#include "round/compatibility.h"
#include "round/deployers.h"
#include "round/deployments.h"
#include "round/display_state.h"
#include "round/expiry.h"
#include "round/gate.h"
#include "round/last_outcome.h"
#include "round/rules.h"
#include "round/step_state.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

bool runs(const ReleaseGate& gate, const PartyName& party, const ReleaseName& release) {
  return std::ranges::any_of(gate.presences.all(), [&](const auto& entry) {
    return entry.second.release == release && entry.second.party == party;
  });
}

// Above the limit, the oldest end counts as that of an unknown release, which can only lengthen a hold.
void limit_ended_releases(ReleaseGate& gate) {
  while (gate.gone.size() > kReleasesMax) {
    const auto named = gate.gone.upper_bound(ReleaseName{});
    const auto oldest = std::min_element(named, gate.gone.end(), [](auto& a, auto& b) { return a.second < b.second; });
    retire_release_name(gate, ReleaseName{oldest->first});
  }
}

// A warning for an instance whose schema has moved on; empty if it has not.
std::string incompatibility(const Record& record, const ReleaseName& release) {
  const Compatibility found = compatibility(record, release);
  if (found.is_broken() || found.state == StepState::kUnknown) return describe(found, "release " + release.value);
  if (found.kind != Compatibility::Kind::kUnknownHistory && found.kind != Compatibility::Kind::kUnknownRelease)
    return {};
  const auto breaking = [&](const Round& round) {
    return round.state == State::kSucceeded ? breaking_step(record, round, release) : nullptr;
  };
  const Step* step = record.past ? breaking(*record.past) : nullptr;
  for (const Round& round : record.rounds) {
    if (const Step* newer = breaking(round)) step = newer;
  }
  if (step == nullptr) return {};
  return "release " + release.value + " may be incompatible with the schema: it is not known to work with migration " +
         step->id.value + ", which is applied";
}

// Why a new instance of the release should not start while the round holds the target; empty if it may.
std::string why_held_back(const Record& record, const Round& round, const ReleaseName& release) {
  // Its successor looks at the gate again, and may not come for days.
  const bool applier_lost = round.last_run && round.last_run->fenced && !record.resync &&
                            (round.state == State::kRecovering || round.state == State::kElected);
  if (applier_lost || round.tolerates.empty()) return {};
  std::string why;
  for (std::size_t index = 0; index < round.plan.steps.size(); ++index) {
    const Step& step = round.plan.steps[index];
    if (!is_gated(round.plan, step) || !breaks(record, round.plan, step, round.tolerates, release)) continue;
    const std::string migration = " migration " + step.id.value;
    switch (state_of_step(record, round, index)) {
      case StepState::kApplied:
        why = "has applied" + migration;
        break;
      case StepState::kRunning:
        return "is running" + migration;
      case StepState::kImminent:
        return "is about to run" + migration;
      case StepState::kUnknown:
        return "may have applied" + migration;
      case StepState::kPending:
        break;
    }
  }
  return why;
}

// One event for each release of a party, however many of its instances are affected.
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

// A stored instance may be silent without `silent_since`.
Instant expires_at(const Record& record, const Presence& silent) {
  return std::max({silent.silent_since, silent.lease_until, record.gate.expiry_from}) + expiry_of(record);
}

void hear_others(Draft& draft, const std::vector<Attend::Heard>& heard) {
  if (heard.empty()) return;
  Presences::Map& presences = draft.record.gate.presences.change();
  std::set<std::pair<PartyName, ReleaseName>> running;
  for (const Attend::Heard& other : heard) {
    const auto found = presences.find(other.instance);
    if (found == presences.end() || found->second.silent) continue;
    const Instant until = std::min(other.at, draft.now) + draft.settings.presence_lease;
    found->second.lease_until = std::max(found->second.lease_until, until);
    running.emplace(found->second.party, release_of(draft.record, found->second));
  }
  for (const auto& [party, release] : running) renew_vote(draft, party, release);
}

void fall_silent(Draft& draft) {
  ReleaseGate& gate = draft.record.gate;
  if (!gate.next_silence || *gate.next_silence > draft.now) return;
  std::set<PartyName> parties;
  for (auto& [instance, presence] : gate.presences.change()) {
    if (presence.silent || presence.lease_until > draft.now) continue;
    presence.silent = true;
    if (expiry_of(draft.record).count() > 0) presence.silent_since = draft.now;
    note_once(draft, EventKind::kReleaseSilent, presence);
    parties.insert(presence.party);
  }
  gate.next_silence = first_to_end(gate);
  for (const PartyName& party : parties) note_lone_releases(draft, party);
}

void expire_silent(Draft& draft) {
  const ReleaseGate& gate = draft.record.gate;
  if (expiry_of(draft.record).count() == 0) return;
  std::vector<std::string> expired;
  for (const auto& [instance, presence] : gate.presences.all()) {
    if (presence.silent && expires_at(draft.record, presence) <= draft.now) expired.push_back(instance);
  }
  if (expired.empty()) return;
  remove_instances(draft, expired);
  draft.note(EventKind::kGateSet).text =
      std::to_string(expired.size()) + (expired.size() == 1 ? " silent instance" : " silent instances") + " expired";
}

void end_rejections(Draft& draft) {
  ReleaseGate& gate = draft.record.gate;
  std::erase_if(gate.rejected, [&](const auto& entry) {
    if (entry.second.until > draft.now) return false;
    if (!gate.exempt.contains(entry.first)) gate.rejections_ended = draft.now;
    Event& event = draft.note(EventKind::kGateSet);
    event.party = entry.first;
    event.text = "sidecar reports from " + entry.first.value + " are no longer being rejected";
    return true;
  });
  std::erase_if(draft.record.annex.rejected_from,
                [&](const auto& entry) { return !gate.rejected.contains(entry.first); });
}

bool had_reports_before(const ReleaseGate& gate, Instant time) {
  return std::ranges::any_of(gate.presences.all(), [&](const auto& entry) { return entry.second.since < time; }) ||
         std::ranges::any_of(gate.gone, [&](const auto& entry) { return entry.second < time; });
}

}  // namespace

void await_reports(Draft& draft) {
  Record& record = draft.record;
  const Instant ended = draft.settings.outage_ended;
  const Instant until = ended + draft.settings.report_retry;
  if (until <= std::max(draft.now, record.gate.unsure_until)) return;
  if (!had_reports_before(record.gate, ended)) return;
  const bool is_new = std::exchange(record.gate.unsure_until, until) <= draft.now;
  record.annex.outage_ended = ended;
  const auto waits = [](const Round& round) { return !is_final(round.state) && is_gated(round.plan); };
  if (is_new && std::ranges::any_of(record.rounds, waits)) {
    draft.note(EventKind::kGateSet).text = "the daemon or its store was unavailable; waiting for the sidecars to retry";
  }
}

void remove_instances(Draft& draft, std::span<const std::string> instances) {
  Record& record = draft.record;
  ReleaseGate& gate = record.gate;
  std::set<std::pair<PartyName, ReleaseName>> ended;
  for (const std::string& instance : instances) {
    const auto node = gate.presences.change().extract(instance);
    if (node.empty()) continue;
    note_seen_running(record, node.mapped());
    ended.emplace(node.mapped().party, node.mapped().release);
    gate.gone[release_of(record, node.mapped())] = draft.now;
    const bool overridden = gate.opened && gate.opened->instances.erase(instance) > 0;
    note_past_run(draft, node.mapped(), overridden);
  }
  for (const auto& [party, release] : ended) {
    if (runs(gate, party, release)) continue;
    note_release_stopped(record, party, release, draft.now);
    Event& event = draft.note(EventKind::kReleaseGone);
    event.party = party;
    event.text = release.value;
  }
  limit_ended_releases(gate);
}

void end_presences(Draft& draft) {
  fall_silent(draft);
  expire_silent(draft);
  end_rejections(draft);
}

std::optional<Instant> next_expiry(const Record& record) {
  std::optional<Instant> next;
  if (expiry_of(record).count() == 0) return next;
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    if (presence.silent && (!next || expires_at(record, presence) < *next)) next = expires_at(record, presence);
  }
  return next;
}

Reply on_attend(Draft& draft, const Attend& attend) {
  Record& record = draft.record;
  ReleaseGate& gate = record.gate;
  const auto remove = [&](const std::string& instance) { remove_instances(draft, std::span(&instance, 1)); };
  hear_others(draft, attend.heard);
  if (!attend.replaces.empty() && attend.replaces != attend.instance) {
    const Presence* old = gate.presences.find(attend.replaces);
    if (old != nullptr && old->party == attend.party) remove(attend.replaces);
  }
  const Presence* known = gate.presences.find(attend.instance);
  if (known != nullptr && (known->party != attend.party || known->release != attend.release)) {
    remove(attend.instance);
    known = nullptr;
  }
  if (attend.ended) {
    if (known == nullptr) return done();
    remove(attend.instance);
    note_lone_releases(draft, attend.party);
    return done();
  }
  const bool appears = known == nullptr || known->silent;
  if (known == nullptr) {
    if (gate.presences.all().size() >= draft.settings.presences_max) {
      return refused(ErrorCode::kResourceExhausted, reasons::kPresencesLimit,
                     "target " + record.target.value + " already has " + std::to_string(gate.presences.all().size()) +
                         " instances, which is the limit; check whether they are still running: syzygy presence "
                         "--target " +
                         record.target.value);
    }
    if (!runs(gate, attend.party, attend.release)) {
      Event& event = draft.note(EventKind::kReleaseCame);
      event.party = attend.party;
      event.text = attend.release.value;
      note_release_started(record, attend.party, attend.release, draft.now);
    }
    record.archived = false;
    gate.reporters.insert(attend.party);
    Presence& fresh = gate.presences.change()[attend.instance];
    fresh.party = attend.party;
    fresh.release = attend.release;
    fresh.since = draft.now;
    note_seen_running(record, fresh);
  }
  Presence& presence = gate.presences.change()[attend.instance];
  const Round* running = gate.mode == GateMode::kEnforce ? holder(record) : nullptr;
  const std::string danger = running != nullptr ? why_held_back(record, *running, release_of(record, presence)) : "";
  presence.held_back = !danger.empty() && (known == nullptr || presence.held_back);
  presence.host = attend.host;
  presence.lease_until = draft.now + draft.settings.presence_lease;
  presence.silent_since = Instant{};
  if (std::exchange(presence.silent, false)) note_once(draft, EventKind::kReleaseHeard, presence);
  if (!gate.next_silence || *gate.next_silence > presence.lease_until) gate.next_silence = presence.lease_until;
  // Recomputed early, so that it is never reached while all instances report: that would cost a wake-up and a write.
  if (*gate.next_silence < draft.now + draft.settings.presence_lease / 2) gate.next_silence = first_to_end(gate);
  renew_vote(draft, attend.party, release_of(record, presence));
  if (appears) note_lone_releases(draft, attend.party);

  Reply reply = done();
  reply.lease_until = presence.lease_until;
  if (running != nullptr && presence.held_back) {
    reply.verdict = Verdict::kStop;
    reply.round = running->id;
    reply.notice = "round " + running->id.value + " " + danger + ", which may break release " + attend.release.value +
                   "; the application should not start yet";
  } else {
    reply.notice = incompatibility(record, attend.release);
  }
  return reply;
}

Reply on_rejected(Draft& draft, const RejectedReport& report) {
  ReleaseGate& gate = draft.record.gate;
  // A rejection must outlast the wait of a refused sidecar between two attempts, however short the presence lease is.
  constexpr Duration kRejectionMin{90'000};
  const Duration lease = std::max(draft.settings.presence_lease, kRejectionMin);
  // The caller is not trusted: it can neither add a name to the record nor cause a write with each request.
  if (!known_parties(draft.record).contains(report.party)) return done();
  const auto [rejection, is_new] = gate.rejected.try_emplace(report.party, Rejection{draft.now, draft.now});
  if (rejection->second.until >= draft.now + lease) return done();
  rejection->second.until = draft.now + lease + lease / 2;
  auto& addresses = draft.record.annex.rejected_from;
  const bool other_caller =
      !report.address.empty() && std::exchange(addresses[report.party], report.address) != report.address;
  if (is_new || other_caller) {
    Event& event = draft.note(EventKind::kGateSet);
    event.party = report.party;
    event.text = rejection_text(report.party, report.address);
  }
  return done();
}

}  // namespace syzygy::round
