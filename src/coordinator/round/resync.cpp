// Resynchronisation after the store was rolled back or reset (PROTOCOL.md, "The store is in trouble").
//
// A grant from the lost epoch may be in use for the longest lease plus the lock delay. During that time the record
// accepts evidence and grants nothing (invariant 15). Afterwards its token is above every token seen.
#include <algorithm>
#include <utility>

#include "base/sha256.h"
#include "round/pause.h"
#include "round/rules.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

// A break-glass run claims the row's token + 2^20. That increment, or slightly less if grants were never claimed, does
// not indicate a lost epoch.
constexpr std::uint64_t kBreakGlass = 1 << 20;
constexpr std::uint64_t kUnclaimed = 1 << 16;
// Skips tokens that the lost epoch granted but that were never claimed, and so never seen.
constexpr std::uint64_t kLeap = 1'024;
// How many resynchronised epochs are remembered. For older ones, only a higher token is evidence.
constexpr std::size_t kFormerMax = 16;

bool claimed_in_lost_epoch(Token row, Token known) {
  if (row <= known || row >= kTokenMax) return false;
  const std::uint64_t above = (row.value - known.value) % kBreakGlass;
  return above != 0 && above <= kBreakGlass - kUnclaimed;
}

std::string behind_database(Token row, Token known) {
  return "the store was reset or restored: the database has token " + std::to_string(row.value) +
         ", but the store has " + std::to_string(known.value);
}

// What one command reveals about the target's past. It points into the command.
struct Evidence {
  enum class Witness : std::uint8_t { kJoiner, kMember, kDaemon };
  Witness witness = Witness::kMember;
  std::string name = {};  // of the witness, for messages
  const Memory* memory = nullptr;
  const Snapshot* snapshot = nullptr;  // only a joiner has one
};

Evidence evidence_of(const Record& record, const Command& command) {
  using enum Evidence::Witness;
  const auto if_sent = [](const auto& field) { return field ? &*field : nullptr; };
  if (const auto* join = std::get_if<Join>(&command)) {
    // The fence row of another database proves nothing about this target.
    const bool foreign = join->binding && record.binding && *join->binding != *record.binding;
    return {kJoiner, join->party.value, if_sent(join->memory), foreign ? nullptr : if_sent(join->snapshot)};
  }
  if (const auto* renew = std::get_if<Renew>(&command))
    return {kMember, renew->incarnation.value, if_sent(renew->memory)};
  if (const auto* report = std::get_if<Report>(&command)) {
    return {kMember, report->request.incarnation.value, if_sent(report->memory)};
  }
  if (const auto* remind = std::get_if<Remind>(&command)) return {kDaemon, "a daemon", &remind->memory};
  return {};
}

// Whether the record is new and the target's newest outcome belongs to its newest claim. The last run then ended
// cleanly, and any later grant is below the next token, so no wait is needed.
bool begins_at_rest(const Record& record, const Snapshot& seen) {
  if (record.generation.value > 0 || !record.rounds.empty() || seen.token >= kTokenMax) return false;
  return seen.last_outcome && seen.last_outcome->token == seen.token;
}

// Nothing can have been lost for a target that was never claimed.
bool never_claimed(const Evidence& evidence, const Memory& memory) {
  if (memory.token.value > 0 || memory.round) return false;
  if (evidence.snapshot != nullptr) return evidence.snapshot->token.value == 0;
  return evidence.witness != Evidence::Witness::kJoiner;  // a joiner that has not read the fence row cannot tell
}

bool is_former(const Record& record, const std::string& id) {
  return std::ranges::find(record.former, id) != record.former.end();
}

// Shows that the record is outdated.
struct Proof {
  enum class Kind : std::uint8_t { kHigherRevision, kUnknownEpoch, kHigherToken, kFenceRow };
  Kind kind;
  std::string why;  // for people
};

std::optional<Proof> proof_in_memory(const Record& record, const Evidence& evidence, const Memory& memory) {
  using std::to_string;
  if (memory.token >= kTokenMax) return std::nullopt;  // implausible
  if (memory.epoch == record.epoch) {
    if (memory.revision <= record.revision) return std::nullopt;
    return Proof{Proof::Kind::kHigherRevision, "the store was rolled back to revision " +
                                                   to_string(record.revision.value) + " (" + evidence.name +
                                                   " saw revision " + to_string(memory.revision.value) + ")"};
  }
  const std::string token = "token " + to_string(memory.token.value) + " before that)";
  if (!is_former(record, memory.epoch) && !never_claimed(evidence, memory)) {
    return Proof{Proof::Kind::kUnknownEpoch, "the store was reset or restored (" + evidence.name + " saw revision " +
                                                 to_string(memory.revision.value) + " and " + token};
  }
  // A late client of a resynchronised epoch matters only if that resynchronisation missed its token.
  if (memory.token <= record.token) return std::nullopt;
  return Proof{Proof::Kind::kHigherToken, "the store was reset or restored and has token " +
                                              to_string(record.token.value) + " (" + evidence.name + " saw " + token};
}

std::optional<Proof> proof_in(const Record& record, const Evidence& evidence) {
  if (evidence.memory != nullptr) {
    if (auto proof = proof_in_memory(record, evidence, *evidence.memory)) return proof;
  }
  const Snapshot* seen = evidence.snapshot;
  if (seen == nullptr || !claimed_in_lost_epoch(seen->token, record.token) || begins_at_rest(record, *seen))
    return std::nullopt;
  return Proof{Proof::Kind::kFenceRow, behind_database(seen->token, record.token)};
}

// Whether the round's steps run in a known database, where they are fenced or leave a begun marker.
bool is_guarded(const Record& record, const Round& round) { return record.binding && !round.plan.opaque; }
// Whether a run may be in progress that no claim would stop.
bool has_unfenced_run(const Round& round) {
  return round.last_run && !round.last_run->fenced && !round.last_run->ended;
}
// Whether the parties may have received an outcome.
bool is_reported(State state) { return state == State::kSucceeded || state == State::kFailed; }

// Removes a round that ended in the lost epoch; only the target has its outcome. Invalidates references to rounds.
void discard_round(Draft& draft, const Round& round, std::string why) {
  draft.note(EventKind::kRoundRetired, &round).text = std::move(why);
  std::erase_if(draft.record.rounds, [id = round.id](const Round& other) { return other.id == id; });
}

// The caller's event tells of it.
void note_store_loss(Draft& draft) {
  draft.record.annex.store_lost_at = draft.now;
  pause_after_store_loss(draft);
}

void begin_resync(Draft& draft, const std::string& witness, std::string why) {
  Record& record = draft.record;
  note_store_loss(draft);
  record.resync = Resync{draft.now, draft.now + draft.settings.resync(), why, {}};
  const std::string seed = record.epoch + "\n" + std::to_string(draft.now.ms) + "\n" + witness + "\n" + why;
  remember_ended(record, std::exchange(record.epoch, sha256_hex(seed).substr(0, 32)));
  draft.note(EventKind::kResyncBegun).text = std::move(why);
  // An old copy may contain a vote that was since withdrawn, and no process is left to correct it.
  for (Round& round : record.rounds) {
    for (Member& member : round.members) {
      if (round.state == State::kGathering && member.absent)
        end_vote(draft, round, member, "the store was rolled back; vote again");
    }
  }
  end_ballots(draft);
  record.gate.opened.reset();
  // The holder of a grant may have progressed further than this record shows.
  Round* held = draft.holder();
  if (held == nullptr || held->state == State::kIndeterminate) return;
  assume_run(draft, *held);
  if (held->grant) draft.recover(*held, "the target is resynchronising");
}

// `later` is a daemon's memory of a later revision of this record. A round that no longer held the target had ended.
void discard_ended_holder(Draft& draft, const Memory& later) {
  const Round* held = draft.holder();
  if (held == nullptr || held->state == State::kIndeterminate) return;
  if (!is_guarded(draft.record, *held) || has_unfenced_run(*held)) return;  // no fence stops what is left of its run
  if (later.round && later.round->id == held->id) return;
  discard_round(draft, *held, "it had ended before the store was rolled back");
}

// Does nothing if the plan is invalid, or if the record has no room for it.
void reopen_round(Draft& draft, const RememberedRound& seen) {
  const auto discards_it = [&](const Event& e) { return e.kind == EventKind::kRoundRetired && e.round == seen.id; };
  if (std::ranges::any_of(draft.events, discards_it)) return;  // a conflicting memory in this step has prevailed
  if (!check_plan(seen.plan)) return;
  if (weight(draft.record) + weight_of_joining(&seen.plan) > draft.settings.record_bytes_max) return;
  Round round;
  round.id = seen.id;
  round.effective = seen.quorum;  // `asked` is unknown, so no joiner is refused because of it
  round.plan = seen.plan;
  round.hash = plan_hash(seen.plan);
  draft.open(std::move(round), "reopened after the store lost it");
}

// This round's outcome was already reported, so all parties must receive the same one.
void restore_outcome(Draft& draft, const RememberedRound& seen) {
  Round* round = draft.find(seen.id);
  if (round == nullptr || is_final(round->state)) return;
  if (round->state != State::kRecovering && round->state != State::kIndeterminate) {
    draft.recover(*round, "it had ended before the store was rolled back");
  }
  Outcome outcome;
  outcome.message = "this outcome was reported before the store was rolled back";
  outcome.applier = seen.applier_party;
  outcome.token = seen.token;
  draft.conclude(*round, seen.state, std::move(outcome));
}

// A round that was seen holding its target does so again, and is assessed when the resynchronisation ends.
void restore_holder(Draft& draft, const RememberedRound& seen) {
  if (const Round* held = draft.holder(); held != nullptr && held->id != seen.id) {
    // The round with the higher token was elected after the other had ended.
    if ((held->last_run ? held->last_run->token : Token{}) >= seen.token) return;
    discard_round(draft, *held, "the store lost its outcome");
  }
  if (draft.find(seen.id) == nullptr) reopen_round(draft, seen);
  Round* round = draft.find(seen.id);
  if (round == nullptr || is_final(round->state) || round->state == State::kIndeterminate) return;
  if (!round->last_run || round->last_run->token <= seen.token) {
    // The witness may have seen this run before its claim.
    const bool known_fenced = round->last_run && round->last_run->token == seen.token && round->last_run->fenced;
    const bool fenced = (seen.fenced || known_fenced) && !round->plan.opaque;
    round->last_run = Run{seen.applier, seen.applier_party, seen.token, fenced, false};
  }
  if (round->state == State::kGathering)
    draft.recover(*round, "it was seen in a later state before the store was rolled back");
}

void note_token(Draft& draft, Resync& resync, Token token) {
  if (token >= kTokenMax) return;
  resync.seen = std::max(resync.seen, token);
  draft.raise_token(token, nullptr);
}

void restore_from(Draft& draft, Resync& resync, const Memory& memory) {
  remember_ended(draft.record, memory.epoch);
  note_token(draft, resync, memory.token);
  if (!memory.round || memory.round->token >= kTokenMax) return;
  const RememberedRound& seen = *memory.round;
  note_token(draft, resync, seen.token);
  if (seen.id.empty()) return;
  if (is_reported(seen.state)) return restore_outcome(draft, seen);
  if (holds_target(seen.state)) restore_holder(draft, seen);
}

void restore_from(Draft& draft, Resync& resync, const Snapshot& snapshot) {
  note_token(draft, resync, snapshot.token);
  // A round whose outcome is in the target had left GATHERING, whatever this record says.
  Round* round = snapshot.last_outcome ? draft.find(snapshot.last_outcome->round) : nullptr;
  if (round == nullptr || round->state != State::kGathering || draft.holder() != nullptr) return;
  round->last_run = Run{{}, {}, snapshot.last_outcome->token, true, true};
  draft.recover(*round, "its outcome was found in the database");
}

// A new record that meets a target at rest needs no resynchronisation, only a token above the target's.
void adopt_idle_target(Draft& draft, const Command& command, const Snapshot& snapshot) {
  Record& record = draft.record;
  if (snapshot.token <= record.token || !begins_at_rest(record, snapshot)) return;
  if (claimed_in_lost_epoch(snapshot.token, record.token)) note_store_loss(draft);
  draft.raise_token(Token{snapshot.token.value + kLeap}, nullptr);
  // It also does not know which releases run, until the instances have reported again.
  const auto* join = std::get_if<Join>(&command);
  if (join != nullptr && !join->release.empty()) record.gate.unsure_until = draft.now + draft.settings.presence_lease;
}

// A target that was never claimed needs no resynchronisation, but it may have had a pause.
void note_lost_settings(Draft& draft, const Memory& memory) {
  Record& record = draft.record;
  if (memory.epoch == record.epoch || is_former(record, memory.epoch) || record.annex.store_lost_at != Instant{})
    return;
  note_store_loss(draft);
  draft.note(EventKind::kGateSet).text = "the store was reset or restored, so the gate's settings may be lost";
}

// The round that holds the target or, failing that, the last one whose outcome was reported.
const Round* round_to_remember(const Record& record) {
  if (const Round* held = holder(record)) return held;
  const Round* last = nullptr;
  for (const Round& round : record.rounds) {
    if (is_reported(round.state) && (last == nullptr || round.ended_at >= last->ended_at)) last = &round;
  }
  return last;
}

}  // namespace

void remember_ended(Record& record, const std::string& id) {
  if (id.empty() || id == record.epoch || is_former(record, id)) return;
  if (record.former.size() == kFormerMax) record.former.erase(record.former.begin());
  record.former.push_back(id);
}

void assume_run(Draft& draft, Round& round) {
  if (round.last_run && !round.last_run->ended) return;
  const bool fenced = is_guarded(draft.record, round);
  if (round.grant) {
    round.last_run = Run{round.grant->incarnation, round.grant->party, round.grant->token, fenced, false};
  } else if (round.last_run) {
    round.last_run->fenced = fenced;
    round.last_run->ended = false;
  } else {
    round.last_run = Run{{}, {}, draft.record.token, fenced, false};
  }
}

void take_evidence(Draft& draft, const Command& command) {
  Record& record = draft.record;
  const Evidence evidence = evidence_of(record, command);
  if (!record.resync) {
    std::optional<Proof> proof = proof_in(record, evidence);
    if (!proof) {
      if (evidence.snapshot != nullptr) adopt_idle_target(draft, command, *evidence.snapshot);
      if (evidence.witness == Evidence::Witness::kDaemon) note_lost_settings(draft, *evidence.memory);
      return;
    }
    begin_resync(draft, evidence.name, std::move(proof->why));
    // A client remembers its own round, so only a daemon's memory shows that the holder had ended.
    if (evidence.witness == Evidence::Witness::kDaemon && proof->kind == Proof::Kind::kHigherRevision) {
      discard_ended_holder(draft, *evidence.memory);
    }
  }
  if (evidence.memory != nullptr) restore_from(draft, *record.resync, *evidence.memory);
  if (evidence.snapshot != nullptr) restore_from(draft, *record.resync, *evidence.snapshot);
}

Memory memory_of(const Record& record) {
  Memory memory{record.epoch, record.revision, record.token, std::nullopt};
  const Round* shown = round_to_remember(record);
  if (shown == nullptr) return memory;
  RememberedRound& was = memory.round.emplace();
  was.id = shown->id;
  was.plan = shown->plan;
  was.quorum = shown->effective;
  was.state = shown->state;
  const auto take_applier = [&was](const auto& run) {
    was.applier = run.incarnation;
    was.applier_party = run.party;
    was.token = run.token;
    was.fenced = run.fenced;
  };
  if (shown->grant) {
    take_applier(*shown->grant);
  } else if (shown->last_run) {
    take_applier(*shown->last_run);
  } else if (shown->outcome) {
    was.applier_party = shown->outcome->applier;
    was.token = shown->outcome->token;
  }
  return memory;
}

void check_fence_row(Draft& draft, Token row, Token known, const PartyName& party) {
  if (draft.record.resync || !claimed_in_lost_epoch(row, known)) return;
  begin_resync(draft, party.value, behind_database(row, known));
  draft.record.resync->seen = row;
}

void end_resync(Draft& draft) {
  Record& record = draft.record;
  if (!record.resync || record.resync->until > draft.now) return;
  if (record.token.value > 0) draft.raise_token(Token{record.token.value + kLeap}, nullptr);
  record.resync.reset();
  draft.note(EventKind::kResyncEnded);
  Round* held = draft.holder();
  // The next claim reads the result of any other run from the target.
  if (held == nullptr || held->state != State::kRecovering || !has_unfenced_run(*held)) return;
  Outcome outcome;
  outcome.message = std::string("the store lost this round's outcome, and its run was unfenced") + kResolveAdvice;
  outcome.applier = held->last_run->party;
  outcome.token = held->last_run->token;
  draft.conclude(*held, State::kIndeterminate, std::move(outcome));
}

}  // namespace syzygy::round
