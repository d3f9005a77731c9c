// Time: leases, deadlines, grace after a restart, and the next wake-up.
#include <algorithm>
#include <utility>

#include "round/expiry.h"
#include "round/gate.h"
#include "round/last_outcome.h"
#include "round/rules.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

void lapse(Draft& draft, Round& round) {
  for (Member& member : round.members) {
    if (member.standing != Standing::kLive || (member.absent && member.vote_until > draft.now)) continue;
    const bool waited_enough = round.state == State::kGathering && member.deadline <= draft.now;
    if (!member.absent && !waited_enough && member.lease_until > draft.now) continue;
    const std::string why = member.absent ? "its vote expired" : waited_enough ? "it timed out" : "its lease expired";
    if (!member.absent && leave_vote(draft, round, member, why)) continue;
    member.absent = false;
    member.standing = Standing::kLapsed;
    draft.note(EventKind::kPartyLapsed, &round, member).text = why;
  }
}

void end_grant(Draft& draft, Round& round) {
  if (!round.grant || round.grant->lease_until + lock_delay(round, draft.settings) > draft.now) return;
  if (round.grant->unsure) assume_run(draft, round);
  draft.recover(round, std::string(kLeaseOfApplierOver) + round.grant->party.value + " expired");
}

void end_unconfirmed_sever(Draft& draft, Round& round) {
  if (!round.sever || round.sever->confirm_by > draft.now || !holds_target(round.state) ||
      round.state == State::kIndeterminate) {
    return;
  }
  Outcome outcome;
  outcome.message = "aborted by " + round.sever->actor + " (" + round.sever->reason +
                    "), but the run is not confirmed to have stopped" + kResolveAdvice;
  if (round.last_run) {
    outcome.applier = round.last_run->party;
    outcome.token = round.last_run->token;
  }
  draft.conclude(round, State::kIndeterminate, std::move(outcome));
}

void expire_if_empty(Draft& draft, Round& round) {
  if (round.state != State::kGathering) return;
  if (std::ranges::any_of(round.members, [](const Member& m) { return m.standing == Standing::kLive; })) return;
  draft.end(round, State::kExpired, "no party is waiting");
}

void retire(Draft& draft, const Round& round) {
  draft.note(EventKind::kRoundRetired, &round).to = round.state;
  keep_last_outcome(draft.record, round);
}

// Above the limit, the oldest finished rounds retire early. One that has just ended never does, because its outcome has
// not been reported yet.
void make_room(Draft& draft) {
  auto& rounds = draft.record.rounds;
  const auto ended = [&](const Round& round) { return is_final(round.state) && round.ended_at < draft.now; };
  auto lingering =
      static_cast<std::size_t>(std::ranges::count_if(rounds, [](const Round& r) { return is_final(r.state); }));
  const auto heavy = [&] { return weight(draft.record) > draft.settings.record_bytes_max / 2; };
  for (; lingering > draft.settings.lingering_max || (lingering > 0 && heavy()); --lingering) {
    auto oldest = rounds.end();
    for (auto round = rounds.begin(); round != rounds.end(); ++round) {
      if (ended(*round) && (oldest == rounds.end() || round->ended_at < oldest->ended_at)) oldest = round;
    }
    if (oldest == rounds.end()) break;
    retire(draft, *oldest);
    rounds.erase(oldest);
  }
  if (heavy()) draft.record.past.reset();
}

// Collects the earliest time at which a record changes by itself.
struct Alarm {
  Instant now;
  std::optional<Instant> earliest = {};

  void at(Instant when) {
    if (!earliest || when < *earliest) earliest = when;
  }
  // For a time that stays in the record after it has passed.
  void if_future(Instant when) {
    if (when > now) at(when);
  }
};

void add_deadlines(const ReleaseGate& gate, Alarm& alarm) {
  for (const auto& [party, exemption] : gate.exempt) alarm.at(exemption.until);
  alarm.if_future(gate.unsure_until);
  if (gate.next_silence) alarm.at(*gate.next_silence);
  if (gate.opened) alarm.at(gate.opened->until);
  for (const auto& [party, rejection] : gate.rejected) alarm.at(rejection.until);
}

void add_deadlines(const Round& round, const Settings& settings, Alarm& alarm) {
  if (is_final(round.state)) {
    alarm.at(round.linger_until);
    return;
  }
  alarm.if_future(settings.quiet_until);
  for (const Member& member : round.members) {
    if (member.standing != Standing::kLive) continue;
    if (member.absent) {
      alarm.at(member.vote_until);
      continue;
    }
    alarm.at(member.lease_until);
    if (round.state == State::kGathering) alarm.at(member.deadline);
    alarm.if_future(member.declined_until);
  }
  alarm.if_future(round.hold_until);
  if (round.grant) alarm.at(round.grant->lease_until + lock_delay(round, settings));
  if (round.sever && round.state != State::kIndeterminate) alarm.at(round.sever->confirm_by);
}

}  // namespace

Duration lock_delay(const Round& round, const Settings& settings) {
  // Nothing runs before the claim is complete, and the fence stops a fenced run.
  const bool unfenced = round.grant && round.grant->claimed && !round.grant->fenced;
  return unfenced ? settings.lock_delay_unfenced : Duration{0};
}

void expire_due(Draft& draft) {
  Record& record = draft.record;
  bool excuse_ended = false;
  for (auto excuse = record.excuses.begin(); excuse != record.excuses.end();) {
    if (excuse->second.until > draft.now) {
      ++excuse;
      continue;
    }
    draft.note(EventKind::kExcuseEnded).party = excuse->first;
    excuse = record.excuses.erase(excuse);
    excuse_ended = true;
  }
  forget_old_ballots(draft);
  // While there are excuses, the effective quorum also depends on the ballots and the callers.
  if (excuse_ended || !record.excuses.empty()) {
    supersede_on_quorum_change(draft, excuse_ended ? "an excuse has ended, which changed the effective quorum"
                                                   : "a party's call changed the effective quorum");
  }
  end_gate_settings(draft);
  end_presences(draft);

  for (Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    lapse(draft, round);
    end_grant(draft, round);
    end_unconfirmed_sever(draft, round);
    expire_if_empty(draft, round);
  }
  end_resync(draft);
  std::erase_if(record.guests, [&](const Member& guest) {
    if (guest.lease_until > draft.now) return false;
    draft.note(EventKind::kPartyLapsed, nullptr, guest).text =
        "its lease expired while it waited to check the database";
    return true;
  });
  std::erase_if(record.rounds, [&](const Round& round) {
    if (!is_final(round.state) || round.linger_until > draft.now) return false;
    retire(draft, round);
    return true;
  });
  make_room(draft);
}

Reply on_renew(Draft& draft, const Renew& renew) {
  Reply reply;
  bool known = false;
  const auto keep = [&](Member& member) {
    member.lease_until = draft.now + member.lease_ttl;
    member.graced = false;
    reply.lease_until = member.lease_until;
  };
  for (Round& round : draft.record.rounds) {
    for (Member& member : round.members) {
      if (member.incarnation != renew.incarnation) continue;
      known = true;
      // A renewal may arrive after its process has left, or has been told that its round has ended.
      if (is_final(round.state) || member.standing == Standing::kLeft || member.lease_until == Instant{}) continue;
      if (member.standing == Standing::kLapsed) {
        if (round.state == State::kGathering && member.deadline <= draft.now) continue;
        member.standing = Standing::kLive;
        draft.note(EventKind::kPartyRevived, &round, member);
      }
      if (member.absent) {
        if (round.state == State::kGathering && member.deadline <= draft.now) continue;
        member.absent = false;
        draft.note(EventKind::kPartyRevived, &round, member);
      }
      keep(member);
      reply.round = round.id;
    }
  }
  for (Member& guest : draft.record.guests) {
    if (guest.incarnation != renew.incarnation) continue;
    known = true;
    keep(guest);
  }
  for (Round& round : draft.record.rounds) {
    // Renewing an expired lease may revive the member, but never the grant.
    if (!round.grant || round.grant->incarnation != renew.incarnation || round.grant->token != renew.token ||
        round.grant->lease_until <= draft.now) {
      continue;
    }
    round.grant->lease_until = draft.now + round.grant->lease_ttl;
    round.grant->graced = false;
    reply.token = round.grant->token;
    reply.lease_until = round.grant->lease_until;
    reply.round = round.id;
  }
  if (!known) {
    return refused(ErrorCode::kNotFound, "MEMBER_UNKNOWN",
                   "this process is not in any round of target " + draft.record.target.value + "; join again",
                   {{"target", draft.record.target.value}});
  }
  reply.verdict = Verdict::kDone;
  return reply;
}

void on_grace(Draft& draft, const Grace& grace) {
  if (draft.record.graced_boot == grace.boot) return;
  draft.record.graced_boot = grace.boot;
  // After an outage every instance is silent until its sidecar has reconnected.
  ReleaseGate& gate = draft.record.gate;
  if (expiry_of(draft.record).count() > 0) gate.expiry_from = draft.now + draft.settings.presence_lease;
  std::size_t extended = 0;
  const auto extend = [&](auto& holder) {
    // Once per lease: only a real renewal allows another grace, so that a crash loop cannot extend a lease
    // indefinitely.
    if (holder.graced || holder.lease_until >= draft.now + holder.lease_ttl) return;
    holder.lease_until = draft.now + holder.lease_ttl;
    holder.graced = true;
    ++extended;
  };
  for (Round& round : draft.record.rounds) {
    if (is_final(round.state)) continue;
    for (Member& member : round.members) {
      if (is_present(member)) extend(member);
    }
    if (round.grant) extend(*round.grant);
  }
  for (Member& guest : draft.record.guests) extend(guest);
  // The daemon may have started on an old copy of the store, so the round may have progressed further than recorded.
  if (Round* held = draft.holder()) {
    if (held->grant) held->grant->unsure = true;
    if (held->state == State::kRecovering) assume_run(draft, *held);
  }
  if (extended > 0)
    draft.note(EventKind::kGraceGiven).text = "after a restart; leases extended: " + std::to_string(extended);
}

void track_holds(Draft& draft) {
  Record& record = draft.record;
  for (Round& round : record.rounds) {
    if (round.state != State::kGathering || !is_gated(round.plan)) continue;
    Instant until;
    if (const std::size_t voted = voted_steps(record, round); voted > 0) {
      const GateView view = look_at_gate(record, round, draft.now);
      if (view.step < voted && view.on_hold(record.gate.mode)) until = *view.hold_ends;
    }
    const Instant before = std::exchange(round.hold_until, until);
    if (before != Instant{} && before <= draft.now) draft.note(EventKind::kGateSet, &round).text = "the hold has ended";
  }
}

std::optional<Instant> next_wake(const Record& record, const Settings& settings) {
  Alarm alarm{record.now};
  for (const auto& [party, excuse] : record.excuses) alarm.at(excuse.until);
  add_deadlines(record.gate, alarm);
  if (const auto expiry = next_expiry(record)) alarm.at(*expiry);
  for (const auto& [party, ballot] : record.ballots) {
    alarm.at(ballot.is_current(record.now) ? ballot.voter.vote_until : forget_at(ballot));
  }
  if (record.resync) alarm.at(record.resync->until);
  for (const Round& round : record.rounds) add_deadlines(round, settings, alarm);
  for (const Member& guest : record.guests) {
    alarm.at(guest.lease_until);
    alarm.if_future(guest.declined_until);
  }
  return alarm.earliest;
}

}  // namespace syzygy::round
