// Resynchronisation after the store was rolled back or reset (PROTOCOL.md, "The store is in trouble").
//
// A grant from the lost epoch may be in use for the longest lease plus the lock delay. During that time the record
// accepts evidence and grants nothing (invariant 15). Afterwards its token is above every token seen.
#include <algorithm>
#include <utility>

#include "base/sha256.h"
#include "round/history.h"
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

bool claimed_in_lost_epoch(Token row, Token known) {
  if (row <= known || row >= kTokenMax) return false;
  const std::uint64_t above = (row.value - known.value) % kBreakGlass;
  return above != 0 && above <= kBreakGlass - kUnclaimed;
}

std::string behind_database(Token row, Token known) {
  return "the store was reset or restored: the database has token " + std::to_string(row.value) +
         ", but the store has " + std::to_string(known.value);
}

// How many resynchronised epochs are remembered. For older ones, only a higher token is evidence.
constexpr std::size_t kFormerMax = 16;

struct Evidence {
  const Memory* memory = nullptr;
  const Snapshot* snapshot = nullptr;
  std::string from;
  bool joins = false;
};

Evidence evidence_of(const Record& record, const Command& command) {
  if (const auto* join = std::get_if<Join>(&command)) {
    const bool another = join->binding && record.binding && *join->binding != *record.binding;
    const bool looked = join->snapshot && !another;
    return {join->memory ? &*join->memory : nullptr, looked ? &*join->snapshot : nullptr, join->party.value, true};
  }
  if (const auto* renew = std::get_if<Renew>(&command)) {
    return {renew->memory ? &*renew->memory : nullptr, nullptr, renew->incarnation.value};
  }
  if (const auto* report = std::get_if<Report>(&command)) {
    return {report->memory ? &*report->memory : nullptr, nullptr, report->request.incarnation.value};
  }
  if (const auto* remind = std::get_if<Remind>(&command)) return {&remind->memory, nullptr, "a daemon"};
  return {};
}

// Whether the record is new and the target's newest outcome belongs to its newest claim. The last run then ended
// cleanly, and any later grant is below the next token, so no wait is needed.
bool begins_at_rest(const Record& record, const Snapshot& seen) {
  if (record.generation.value > 0 || !record.rounds.empty() || seen.token >= kTokenMax) return false;
  return seen.last_outcome && seen.last_outcome->token == seen.token;
}

// Nothing can have been lost for a target that was never claimed.
bool never_claimed(const Evidence& evidence) {
  if (evidence.memory->token.value > 0 || evidence.memory->round) return false;
  return evidence.snapshot != nullptr ? evidence.snapshot->token.value == 0 : !evidence.joins;
}

// Why the evidence shows that the record is outdated; empty if it does not.
std::string older_than(const Record& record, const Evidence& evidence) {
  if (const Memory* memory = evidence.memory; memory != nullptr && memory->token < kTokenMax) {
    const bool known = std::ranges::find(record.former, memory->epoch) != record.former.end();
    if (memory->epoch == record.epoch && memory->revision > record.revision) {
      return "the store was rolled back to revision " + std::to_string(record.revision.value) + " (" + evidence.from +
             " saw revision " + std::to_string(memory->revision.value) + ")";
    }
    if (memory->epoch != record.epoch && !known && !never_claimed(evidence)) {
      return "the store was reset or restored (" + evidence.from + " saw revision " +
             std::to_string(memory->revision.value) + " and token " + std::to_string(memory->token.value) +
             " before that)";
    }
    if (memory->epoch != record.epoch && memory->token > record.token) {
      return "the store was reset or restored and has token " + std::to_string(record.token.value) + " (" +
             evidence.from + " saw token " + std::to_string(memory->token.value) + " before that)";
    }
  }
  if (evidence.snapshot != nullptr && claimed_in_lost_epoch(evidence.snapshot->token, record.token) &&
      !begins_at_rest(record, *evidence.snapshot)) {
    return behind_database(evidence.snapshot->token, record.token);
  }
  return {};
}

// Whether the round's steps run in a known database, where they are fenced or leave a begun marker.
bool guarded(const Record& record, const Round& round) { return record.binding && !round.plan.opaque; }

// The holder of a grant may have progressed further than this record shows.
void begin(Draft& draft, const std::string& from, std::string why) {
  Record& record = draft.record;
  record.resync = Resync{draft.now, draft.now + draft.settings.resync(), why, {}};
  const std::string before = std::exchange(
      record.epoch,
      sha256_hex(record.epoch + "\n" + std::to_string(draft.now.ms) + "\n" + from + "\n" + why).substr(0, 32));
  remember_ended(record, before);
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
  Round* held = draft.holder();
  if (held == nullptr || held->state == State::kIndeterminate) return;
  assume_run(draft, *held);
  if (held->grant) draft.recover(*held, "the target is resynchronising");
}

// A daemon saw a later revision of this epoch in which the round no longer held the target, so it had ended. Only the
// target has its outcome, and the fence stops what is left of its run. An unfenced round is kept.
void end_if_forgotten(Draft& draft, const Memory& later) {
  const Round* held = draft.holder();
  if (held == nullptr || held->state == State::kIndeterminate) return;
  if (!guarded(draft.record, *held) || (held->last_run && !held->last_run->fenced && !held->last_run->ended)) return;
  if (later.round && later.round->id == held->id) return;
  const RoundId gone = held->id;
  draft.note(EventKind::kRoundRetired, held).text = "it had ended before the store was rolled back";
  std::erase_if(draft.record.rounds, [&](const Round& round) { return round.id == gone; });
}

void open_again(Draft& draft, const RememberedRound& seen) {
  Record& record = draft.record;
  Round round;
  round.id = seen.id;
  round.effective = seen.quorum;  // `asked` is unknown, so no joiner is refused because of it
  record.generation = record.generation.next();
  round.generation = record.generation;
  round.plan = seen.plan;
  round.hash = plan_hash(seen.plan);
  round.opened_at = draft.now;
  record.rounds.push_back(std::move(round));
  Event& event = draft.note(EventKind::kRoundOpened, &record.rounds.back());
  event.data = opened_data(record.rounds.back());
  event.text = "reopened after the store lost it";
}

// This round's outcome was already reported, so all parties must receive the same one.
void end_again(Draft& draft, const RememberedRound& seen) {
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

// A round that was seen beyond GATHERING holds its target again, and is assessed when the resynchronisation ends.
void come_back(Draft& draft, const RememberedRound& seen) {
  if (seen.id.empty()) return;
  if (seen.state == State::kSucceeded || seen.state == State::kFailed) return end_again(draft, seen);
  if (!holds_target(seen.state)) return;
  if (const Round* held = draft.holder(); held != nullptr && held->id != seen.id) {
    if ((held->last_run ? held->last_run->token : Token{}) >= seen.token) return;
    // The lost epoch elected the newer round, so this one had ended. Only the target has its outcome.
    draft.note(EventKind::kRoundRetired, held).text = "the store lost its outcome";
    const RoundId gone = held->id;
    std::erase_if(draft.record.rounds, [&](const Round& round) { return round.id == gone; });
  }
  // If two memories conflict, a round that was discarded in this step stays discarded.
  const auto given_up = [&](const Event& event) {
    return event.kind == EventKind::kRoundRetired && event.round == seen.id;
  };
  if (draft.find(seen.id) == nullptr && std::ranges::none_of(draft.events, given_up)) {
    if (check_plan(seen.plan) &&
        weight(draft.record) + weight_of_joining(&seen.plan) <= draft.settings.record_bytes_max) {
      open_again(draft, seen);
    }
  }
  Round* round = draft.find(seen.id);
  if (round == nullptr || is_final(round->state) || round->state == State::kIndeterminate) return;
  if (!round->last_run || round->last_run->token <= seen.token) {
    const bool known = round->last_run && round->last_run->token == seen.token;
    const bool fenced = (seen.fenced || (known && round->last_run->fenced)) && !round->plan.opaque;
    round->last_run = Run{seen.applier, seen.applier_party, seen.token, fenced, false};
  }
  if (round->state == State::kGathering)
    draft.recover(*round, "it was seen in a later state before the store was rolled back");
}

// A new record that meets a target at rest needs no resynchronisation, only a token above the target's.
void adopt_idle_target(Draft& draft, const Command& command, const Snapshot& snapshot) {
  Record& record = draft.record;
  if (snapshot.token <= record.token || !begins_at_rest(record, snapshot)) return;
  draft.raise_token(Token{snapshot.token.value + kLeap}, nullptr);
  // It also does not know which releases run, until the instances have reported again.
  const auto* join = std::get_if<Join>(&command);
  if (join != nullptr && !join->release.empty()) record.gate.unsure_until = draft.now + draft.settings.presence_lease;
}

}  // namespace

void remember_ended(Record& record, const std::string& life) {
  if (life.empty() || life == record.epoch || std::ranges::find(record.former, life) != record.former.end()) return;
  if (record.former.size() == kFormerMax) record.former.erase(record.former.begin());
  record.former.push_back(life);
}

void assume_run(Draft& draft, Round& round) {
  if (round.last_run && !round.last_run->ended) return;
  const bool fenced = guarded(draft.record, round);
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
  if (evidence.memory == nullptr && evidence.snapshot == nullptr) return;
  if (!record.resync) {
    std::string why = older_than(record, evidence);
    if (why.empty()) {
      if (evidence.snapshot != nullptr) adopt_idle_target(draft, command, *evidence.snapshot);
      return;
    }
    const bool later = std::holds_alternative<Remind>(command) && evidence.memory->epoch == record.epoch;
    begin(draft, evidence.from, std::move(why));
    if (later) end_if_forgotten(draft, *evidence.memory);
  }
  if (evidence.memory != nullptr) remember_ended(record, evidence.memory->epoch);
  const auto saw = [&](Token token) {
    if (token >= kTokenMax) return;
    record.resync->seen = std::max(record.resync->seen, token);
    draft.raise_token(token, nullptr);
  };
  if (evidence.memory != nullptr) {
    saw(evidence.memory->token);
    if (evidence.memory->round) {
      saw(evidence.memory->round->token);
      if (evidence.memory->round->token < kTokenMax) come_back(draft, *evidence.memory->round);
    }
  }
  if (evidence.snapshot == nullptr) return;
  saw(evidence.snapshot->token);
  // Its outcome is in the target, so it had left GATHERING, whatever this record says.
  const auto& outcome = evidence.snapshot->last_outcome;
  Round* round = outcome ? draft.find(outcome->round) : nullptr;
  if (round != nullptr && round->state == State::kGathering && draft.holder() == nullptr) {
    round->last_run = Run{{}, {}, outcome->token, true, true};
    draft.recover(*round, "its outcome was found in the database");
  }
}

Memory memory_of(const Record& record) {
  Memory memory;
  memory.epoch = record.epoch;
  memory.revision = record.revision;
  memory.token = record.token;
  const Round* shown = holder(record);
  for (const Round& round : record.rounds) {
    if (shown != nullptr && holds_target(shown->state)) break;
    if (round.state != State::kSucceeded && round.state != State::kFailed) continue;
    if (shown == nullptr || round.ended_at >= shown->ended_at) shown = &round;
  }
  if (shown == nullptr) return memory;
  RememberedRound& was = memory.round.emplace();
  was.id = shown->id;
  was.plan = shown->plan;
  was.quorum = shown->effective;
  was.state = shown->state;
  if (shown->grant) {
    was.applier = shown->grant->incarnation;
    was.applier_party = shown->grant->party;
    was.token = shown->grant->token;
    was.fenced = shown->grant->fenced;
  } else if (shown->last_run) {
    was.applier = shown->last_run->incarnation;
    was.applier_party = shown->last_run->party;
    was.token = shown->last_run->token;
    was.fenced = shown->last_run->fenced;
  } else if (shown->outcome) {
    was.applier_party = shown->outcome->applier;
    was.token = shown->outcome->token;
  }
  return memory;
}

void check_fence_row(Draft& draft, Token row, Token known, const PartyName& party) {
  if (draft.record.resync || !claimed_in_lost_epoch(row, known)) return;
  begin(draft, party.value, behind_database(row, known));
  draft.record.resync->seen = row;
}

void end_resync(Draft& draft) {
  Record& record = draft.record;
  if (!record.resync || record.resync->until > draft.now) return;
  if (record.token.value > 0) {
    draft.raise_token(Token{record.token.value + kLeap}, nullptr);
  }
  record.resync.reset();
  draft.note(EventKind::kResyncEnded);
  Round* held = draft.holder();
  if (held == nullptr || held->state != State::kRecovering) return;
  if (!held->last_run || held->last_run->fenced || held->last_run->ended) return;
  Outcome outcome;
  outcome.message = std::string("the store lost this round's outcome, and its run was unfenced") + kResolveAdvice;
  outcome.applier = held->last_run->party;
  outcome.token = held->last_run->token;
  draft.conclude(*held, State::kIndeterminate, std::move(outcome));
}

}  // namespace syzygy::round
