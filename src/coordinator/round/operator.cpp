// Operator actions: sever, resolve, pin, excuse, rebind and archive. Each is an event with the actor and the reason.
#include <algorithm>
#include <utility>

#include "base/join.h"
#include "round/failures.h"
#include "round/history.h"
#include "round/last_outcome.h"
#include "round/rules.h"

namespace syzygy::round {
namespace {

Reply no_such_round(const Record& record, const RoundId& id) {
  return refused(ErrorCode::kNotFound, "ROUND_UNKNOWN",
                 "target " + record.target.value + " has no round " + id.value + "; see syzygy status --target " +
                     record.target.value);
}

void sever_one(Draft& draft, Round& round, const SeverRound& command) {
  const std::string why = "aborted by " + command.actor + ": " + command.reason;
  if (round.state == State::kGathering) {
    round.sever = Sever{command.actor, command.reason, draft.now, {}};  // so that its members learn the reason
    return draft.end(round, State::kDissolved, why);
  }
  if (round.grant && round.grant->unsure) assume_run(draft, round);
  round.sever = Sever{command.actor, command.reason, draft.now, {}};
  const Duration lease = round.grant ? round.grant->lease_ttl : draft.settings.lease;
  const bool unfenced = round.last_run && !round.last_run->fenced;
  round.sever->confirm_by = draft.now + lease + (unfenced ? draft.settings.lock_delay_unfenced : Duration{0});
  Event& event = draft.note(EventKind::kSevered, &round);
  event.text = command.reason;
  event.actor = command.actor;
  // Nothing has run, or the run is confirmed to have ended, so there is nothing to wait for.
  if (!round.last_run || round.last_run->ended) {
    Outcome outcome;
    outcome.message = why + (round.last_run ? "" : "; nothing was applied");
    draft.conclude(round, State::kFailed, std::move(outcome));
  }
}

// Votes for a later step outlive their round when another round applies its first steps.
Reply sever_ballots(Draft& draft, const SeverRound& command) {
  const bool had_failure = abort_failures(draft.record, nullptr);
  if (had_failure) {
    Event& event = draft.note(EventKind::kGateSet);
    event.actor = command.actor;
    event.text = "the failed migration was aborted: " + command.reason;
  }
  std::string names;
  for (const PartyName& party : revoke_pending_ballots(draft)) {
    Event& event = draft.note(EventKind::kPartyLeft);
    event.party = party;
    event.actor = command.actor;
    event.text = "its vote was aborted: " + command.reason;
    append_item(names, ", ", party.value);
  }
  if (names.empty() && !had_failure) {
    return refused(ErrorCode::kNotFound, "NOTHING_TO_SEVER",
                   "target " + draft.record.target.value + " has no active round to abort");
  }
  Reply reply = done();
  reply.notice = "no round was active; " + (names.empty() ? "dismissed the failure" : "ended the votes of " + names);
  return reply;
}

bool is_in_use(const Record& record) {
  return std::ranges::any_of(record.rounds, [](const Round& round) { return !is_final(round.state); }) ||
         std::ranges::any_of(record.gate.presences.all(), [](const auto& entry) { return !entry.second.silent; });
}

// The event of the move names the operator; those of rounds that it made obsolete do not.
Reply resolve(Draft& draft, Round& round, State verdict, Outcome outcome, const std::string& actor) {
  const std::size_t moved = draft.events.size();
  draft.conclude(round, verdict, std::move(outcome));
  if (moved < draft.events.size()) draft.events[moved].actor = actor;
  return done(&round);
}

bool grants_excuse(const SetTarget& set) { return set.excuse && set.excuse_for.count() > 0; }

// A pinned roster with every party excused could never be completed.
bool empties_roster(const Record& record, const SetTarget& set) {
  if (!grants_excuse(set) && !set.change_pin) return false;
  std::set<PartyName> left;
  if (set.change_pin && set.pin) left = set.pin->roster;
  if (!set.change_pin && record.pin) left = record.pin->quorum.roster;
  if (left.empty()) return false;
  for (const auto& [party, excuse] : record.excuses) {
    if (party != set.excuse) left.erase(party);
  }
  if (grants_excuse(set)) left.erase(*set.excuse);
  return left.empty();
}

std::optional<Reply> check_set_target(Draft& draft, const SetTarget& set) {
  const Record& record = draft.record;
  if ((set.excuse && set.known_only) || set.archive) {
    if (auto refusal = unknown_target(record)) return refusal;
  }
  if (set.archive.value_or(false) && is_in_use(record)) {
    return refused(ErrorCode::kFailedPrecondition, "TARGET_IN_USE",
                   "target " + record.target.value +
                       " has an unfinished round or a running instance, so it cannot be archived; see syzygy status "
                       "--target " +
                       record.target.value +
                       ". If its environment was deleted, end the round with the command abort, and after a lost "
                       "applier also with resolve --attest-database-gone");
  }
  if (empties_roster(record, set)) {
    return refused(ErrorCode::kFailedPrecondition, "ROSTER_EMPTY",
                   "every party of the pinned roster would be excused, so the quorum could never be reached; pin "
                   "another roster, or end an excuse first");
  }
  if (grants_excuse(set) && !record.excuses.contains(*set.excuse)) {
    if (set.known_only) {
      if (auto refusal = unknown_party(record, *set.excuse, true)) return refusal;
    }
    if (record.excuses.size() >= draft.settings.parties_max) {
      return refused(ErrorCode::kResourceExhausted, "EXCUSES_LIMIT",
                     "target " + record.target.value + " already has " + std::to_string(record.excuses.size()) +
                         " excuses, which is the limit; end one with --end");
    }
  }
  if (set.rebind && draft.holder() != nullptr) {
    return refused(ErrorCode::kFailedPrecondition, "TARGET_BUSY",
                   "target " + record.target.value + " is held by round " + draft.holder()->id.value +
                       "; wait for that round to end, or abort or resolve it, then retry");
  }
  return std::nullopt;
}

std::string with_reason(const std::string& change, const SetTarget& set) {
  return set.reason.empty() ? change : change + ": " + set.reason;
}

void set_archived(Draft& draft, const SetTarget& set) {
  draft.record.archived = *set.archive;
  Event& event = draft.note(EventKind::kGateSet);
  event.actor = set.actor;
  event.text = with_reason(*set.archive ? "the target was archived" : "the target was restored from the archive", set);
}

void set_pin(Draft& draft, const SetTarget& set) {
  draft.record.pin.reset();
  if (set.pin) draft.record.pin = Pin{*set.pin, set.actor, set.reason};
  Event& event = draft.note(EventKind::kPinSet);
  event.actor = set.actor;
  event.text = with_reason(set.pin ? "quorum " + describe(*set.pin) : "no pin", set);
  event.data = pin_data(set.pin);
}

void set_excuse(Draft& draft, const SetTarget& set) {
  if (grants_excuse(set)) {
    draft.record.excuses[*set.excuse] = Excuse{draft.now + set.excuse_for, set.reason, set.actor};
  } else if (draft.record.excuses.erase(*set.excuse) == 0) {
    return;
  }
  Event& event = draft.note(grants_excuse(set) ? EventKind::kExcused : EventKind::kExcuseEnded);
  event.party = *set.excuse;
  event.actor = set.actor;
  event.text = set.reason;
}

}  // namespace

std::optional<Reply> unknown_target(const Record& record) {
  if (record.revision.value > 0) return std::nullopt;
  return refused(ErrorCode::kNotFound, "TARGET_UNKNOWN",
                 "there is no target " + record.target.value + "; list the targets with syzygy target list",
                 {{"target", record.target.value}});
}

// An excuse lowers the quorum at once, so a mistyped name would let a round start without the party that was meant.
std::optional<Reply> unknown_party(const Record& record, const PartyName& party, bool may_be_new) {
  constexpr std::size_t kNamedMax = 8;
  const std::set<PartyName> known = known_parties(record);
  if ((known.empty() && may_be_new) || known.contains(party)) return std::nullopt;
  const std::string near = nearest(party, known);
  std::string others;
  std::size_t named = 0;
  for (const PartyName& name : known) {
    if (named++ == kNamedMax) break;
    append_item(others, ", ", name.value);
  }
  std::string message = "target " + record.target.value + " has no party " + party.value;
  if (!known.empty()) message += near.empty() ? "; its parties are " + others : "; the closest name is " + near;
  if (may_be_new) message += ". If the name is correct, add --new-name (newName over HTTP)";
  return refused(ErrorCode::kNotFound, "PARTY_UNKNOWN", std::move(message),
                 {{"party", party.value}, {"nearest", near}});
}

std::string creation_notice(const Record& record) {
  return record.revision.value > 0 ? "" : "target " + record.target.value + " did not exist and was created";
}

Reply on_sever(Draft& draft, const SeverRound& sever) {
  Record& record = draft.record;
  std::vector<RoundId> chosen;
  if (!sever.round.empty()) {
    const Round* round = draft.find(sever.round);
    if (round == nullptr) return no_such_round(record, sever.round);
    if (is_final(round->state)) {
      return refused(ErrorCode::kFailedPrecondition, "ROUND_ENDED",
                     "round " + round->id.value + " has already ended: " + std::string(to_string(round->state)));
    }
    chosen.push_back(round->id);
  } else if (const Round* held = draft.holder()) {
    chosen.push_back(held->id);
  } else {
    for (const Round& round : record.rounds) {
      if (round.state == State::kGathering) chosen.push_back(round.id);
    }
  }
  if (chosen.empty()) return sever_ballots(draft, sever);
  if (draft.find(chosen.front())->state == State::kIndeterminate) {
    return refused(
        ErrorCode::kFailedPrecondition, "ROUND_INDETERMINATE",
        "round " + chosen.front().value +
            " is INDETERMINATE and cannot be aborted; for the commands that resolve it, see syzygy status --target " +
            record.target.value);
  }
  Reply reply;
  reply.verdict = Verdict::kDone;
  reply.rounds = chosen;
  reply.round = chosen.front();
  std::erase_if(chosen, [&](const RoundId& id) { return draft.find(id)->sever.has_value(); });  // the first is kept
  for (const RoundId& id : chosen) abort_failures(record, &draft.find(id)->plan);
  for (const RoundId& id : chosen) sever_one(draft, *draft.find(id), sever);
  // Afterwards, so that the members of these rounds are told of the sever and not of a revoked vote.
  for (const RoundId& id : chosen) revoke_ballots_for(draft, draft.find(id)->plan);
  return reply;
}

Reply on_resolve_begin(Draft& draft, const ResolveBegin& begin) {
  Record& record = draft.record;
  Round* round = draft.find(begin.round);
  if (round == nullptr) return no_such_round(record, begin.round);
  if (round->state != State::kIndeterminate) {
    return refused(ErrorCode::kFailedPrecondition, "NOT_INDETERMINATE",
                   "round " + round->id.value + " is " + std::string(to_string(round->state)) +
                       "; only an INDETERMINATE round can be resolved");
  }
  if (record.resync || draft.now < draft.settings.quiet_until) {
    return refused(ErrorCode::kAborted, "RESYNCHRONISING",
                   "target " + record.target.value + " is resynchronising (" +
                       (record.resync ? record.resync->why : "the store's server has changed") +
                       "); retry when that has ended, see syzygy status --target " + record.target.value);
  }
  if (begin.seen < round->outcome->revision || begin.seen > record.revision) {
    return refused(ErrorCode::kAborted, "REVISION_STALE",
                   "the request is based on revision " + std::to_string(begin.seen.value) +
                       ", but the round became INDETERMINATE at " + std::to_string(round->outcome->revision.value) +
                       " and the target is at " + std::to_string(record.revision.value) +
                       "; check syzygy status --target " + record.target.value + " and retry");
  }
  record.token = record.token.next();
  round->resolution = Resolution{begin.request.incarnation, begin.actor, record.token};
  Event& event = draft.note(EventKind::kResolutionBegun, round);
  event.token = record.token;
  event.actor = begin.actor;
  event.text = begin.reason;
  Reply reply = done(round);
  reply.token = record.token;
  return reply;
}

Reply on_resolve_finish(Draft& draft, const ResolveFinish& finish) {
  Record& record = draft.record;
  Round* round = draft.find(finish.round);
  if (round == nullptr) return no_such_round(record, finish.round);
  if (round->state != State::kIndeterminate || !round->resolution || round->resolution->token != finish.token ||
      round->resolution->incarnation != finish.request.incarnation) {
    return refused(
        ErrorCode::kAborted, "RESOLUTION_STALE",
        "round " + round->id.value + " is " + std::string(to_string(round->state)) +
            ", and this resolution no longer holds its token; check syzygy status, then run syzygy resolve again");
  }
  Outcome outcome;
  outcome.applier = round->last_run ? round->last_run->party : PartyName{};
  outcome.token = finish.token;
  outcome.message = "resolved by " + finish.actor + ": " + finish.reason;
  if (finish.claimed && finish.found && finish.found->round == round->id) {
    outcome.message = "the round's outcome was found in the database; " + outcome.message;
    outcome.in_target = true;
    outcome.token = finish.found->token;
    return resolve(draft, *round, finish.found->state, std::move(outcome), finish.actor);
  }
  if (finish.verdict != State::kSucceeded && finish.verdict != State::kFailed) {
    return refused(ErrorCode::kInvalidArgument, "VERDICT_INVALID", "the verdict must be SUCCEEDED or FAILED");
  }
  if (record.binding && !finish.claimed && !finish.attest_database_gone) {
    return refused(ErrorCode::kFailedPrecondition, "CLAIM_REQUIRED",
                   "resolving needs to claim the fence in the target database; pass --database, or "
                   "--attest-database-gone if the database no longer exists");
  }
  if (!finish.attest_stopped && !finish.attest_database_gone) {
    return refused(
        ErrorCode::kFailedPrecondition, "ATTESTATION_REQUIRED",
        "no outcome was found for round " + round->id.value +
            "; check that the lost run's processes and database sessions have ended, then pass --attest-stopped");
  }
  return resolve(draft, *round, finish.verdict, std::move(outcome), finish.actor);
}

Reply on_set_target(Draft& draft, const SetTarget& set) {
  if (auto refusal = check_set_target(draft, set)) return *refusal;
  Reply reply = done();
  reply.notice = creation_notice(draft.record);
  if (set.archive) set_archived(draft, set);
  if (set.change_pin) set_pin(draft, set);
  if (set.excuse) set_excuse(draft, set);
  if (set.rebind) {
    Event said;
    said.actor = set.actor;
    said.text = "rebound to database " + set.rebind->database + ": " + set.reason;
    bind(draft, *set.rebind, std::move(said));
  }
  supersede_on_quorum_change(draft, "the pin or an excuse changed the effective quorum");
  return reply;
}

}  // namespace syzygy::round
