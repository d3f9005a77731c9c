// Joining: which round a join belongs to, and its immediate answer.
#include <algorithm>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

#include "base/join.h"
#include "base/step_order.h"
#include "round/deferrals.h"
#include "round/deployers.h"
#include "round/deployments.h"
#include "round/display_state.h"
#include "round/election.h"
#include "round/failures.h"
#include "round/gate.h"
#include "round/history.h"
#include "round/last_outcome.h"
#include "round/reused_names.h"
#include "round/rules.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

// The index in the round's plan at which the joiner's begins: 0 for the same plan, or i for a proper suffix whose
// earlier steps are in the joiner's snapshot of the history. nullopt for any other plan.
std::optional<std::size_t> meets(const Round& round, const Join& join, const PlanHash& hash) {
  if (round.hash == hash) return 0;
  const auto at = proper_suffix_at(round.plan, *join.plan);
  if (!at || !join.snapshot) return std::nullopt;
  for (std::size_t i = 0; i < *at; ++i) {
    const Step& step = round.plan.steps[i];
    // A history records a step's ID, direction and checksum.
    const auto stands = [&](const Step& s) {
      return s.id == step.id && s.direction == step.direction && s.content == step.content;
    };
    if (std::ranges::none_of(join.snapshot->recent, stands)) return std::nullopt;
  }
  return at;
}

// Whether a joiner that has checked its database did so after `round` succeeded. It cannot have checked a success newer
// than the one it remembers: other parties may have checked and gathered first.
bool looked_since(const Record& record, const Round& round, const Join& join) {
  if (!join.memory || !join.memory->round || join.memory->round->state != State::kSucceeded) return true;
  const auto told = std::ranges::find(record.rounds, join.memory->round->id, &Round::id);
  return told == record.rounds.end() || !told->outcome || round.outcome->revision <= told->outcome->revision;
}

// A lingering SUCCEEDED round answers joins that read the target before the outcome was written. If they read it
// afterwards (after a revert or a restore), the steps are pending again.
bool answers(const Record& record, const Round& round, const Join& join) {
  if (join.again || (join.checked && looked_since(record, round, join))) return false;
  if (!join.snapshot) return true;  // it has not read the target at all
  return precedes(*join.snapshot, *round.outcome);
}

// Whether a FAILED round only lacked a process: no run began, or its applier was stopped by a signal. No migration
// failed.
bool was_interrupted(const Round& failed) {
  if (failed.sever) return false;
  if (!failed.last_run) return failed.outcome->token == Token{};  // an operator's verdict has a token
  return failed.last_run->ended && failed.outcome->token == failed.last_run->token && !failed.plan.opaque;
}

// Whether the join is a new process that can run the plan again at once: it needs no other party, or the others have
// already gathered again. The operator may have repaired the cause, so the old failure is not this join's result.
bool can_retry(const Record& record, const Round& failed, const Join& join, const PlanHash& hash) {
  const bool reported_by_applier = failed.last_run && failed.outcome->token == failed.last_run->token;
  if (!reported_by_applier || failed.sever || failed.plan.opaque) return false;
  if (std::ranges::count(failed.members, join.request.incarnation, &Member::incarnation) > 0) return false;
  const auto is_retry = [&](const Round& other) {
    if (is_final(other.state) || !meets(other, join, hash)) return false;
    return other.state != State::kGathering || quorum_complete(record, other);
  };
  return failed.effective.parties <= 1 || std::ranges::any_of(record.rounds, is_retry);
}

// A newcomer must ask for the round's quorum, unless there is a pin.
std::optional<Reply> disagrees(const Record& record, const Round& round, const Join& join) {
  if (record.pin) return std::nullopt;
  if (!join.quorum) {
    return refused(ErrorCode::kInvalidArgument, "QUORUM_MISSING",
                   "no quorum is set; pass --quorum N (or --expect), set SYZYGY_QUORUM or quorum in "
                   "syzygy.toml, or pin it on the server: syzygy target set " +
                       record.target.value + " --quorum N");
  }
  if (*join.quorum == round.asked || round.asked.parties == 0) return std::nullopt;
  const std::string holders = join_text(counted(record, round), ", ", &PartyName::value);
  return refused(
      ErrorCode::kFailedPrecondition, "QUORUM_MISMATCH",
      join.party.value + " asks for a quorum of " + describe(*join.quorum) + ", but round " + round.id.value +
          " was opened for " + describe(round.asked) + (holders.empty() ? "" : " (joined by " + holders + ")") +
          "; use the same quorum in all parties, or pin it: syzygy target set " + record.target.value + " --quorum N",
      {{"asked", describe(*join.quorum)}, {"round", describe(round.asked)}, {"held_by", holders}});
}

// If instances report, a gated plan must name its release, because the gate depends on it.
std::optional<Reply> missing_release(const Record& record, const Join& join) {
  const ReleaseGate& gate = record.gate;
  if (!join.release.empty() || gate.reporters.empty() || gate.mode != GateMode::kEnforce || !is_gated(*join.plan) ||
      gate.exempt.contains(join.party)) {
    return std::nullopt;
  }
  return refused(ErrorCode::kInvalidArgument, "RELEASE_MISSING",
                 "target " + record.target.value +
                     " uses the release gate, which needs the name of the release that is being deployed; pass "
                     "--release NAME or set SYZYGY_RELEASE",
                 {{"field", "release"}});
}

struct UserOfId {
  ReleaseName release;
  std::string where;  // "is running in eu"
};

// A release that ships `other` instead of `key`, and is live or has the vote of another party than `joiner`.
std::optional<UserOfId> user_of(const Record& record, const PartyName& joiner, const StepKey& key,
                                const StepKey& other) {
  const ReleaseCatalog& catalog = *record.catalog;
  const std::uint64_t number = catalog.steps.at(other).number;
  const auto ships = [&](const StepSet& set) { return set.lists(number) && !catalog.contains(set, key); };
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    const Release* known = presence.silent ? nullptr : catalog.find(release_of(record, presence));
    if (known != nullptr && ships(known->steps)) {
      return UserOfId{presence.release, "is running in " + presence.party.value};
    }
  }
  for (const auto& [party, ballot] : record.ballots) {
    if (party == joiner || ballot.voter.release.empty() || record.excuses.contains(party)) continue;
    if (ships(ballot.steps) && supports(catalog, ballot, other, record.now)) {
      return UserOfId{ballot.voter.release, party.value + " has deployed"};
    }
  }
  return std::nullopt;
}

// Considers the other migrations under the ID of `step` that are not pre-deploy.
std::optional<UserOfId> other_user_of_id(const Record& record, const PartyName& joiner, const Step& step) {
  const ReleaseCatalog& catalog = *record.catalog;
  const StepKey key = key_of(step);
  for (auto other = catalog.steps.lower_bound({step.id, ""});
       other != catalog.steps.end() && same_id(other->first.id, step.id); ++other) {
    if (other->first.checksum == key.checksum || other->second.stage == Stage::kPreDeploy) continue;
    if (auto user = user_of(record, joiner, key, other->first)) return user;
  }
  return std::nullopt;
}

// No instance of a release can start once another migration is applied under one of its IDs. The gate and the votes
// hold the gated steps for such a release.
std::optional<Reply> id_in_use(const Record& record, const Join& join) {
  if (join.plan->opaque) return std::nullopt;
  for (const Step& step : join.plan->steps) {
    if (step.stage != Stage::kPreDeploy || step.direction != Direction::kUp) continue;
    const auto user = other_user_of_id(record, join.party, step);
    if (!user) continue;
    return refused(ErrorCode::kFailedPrecondition, "STEP_ID_IN_USE",
                   "release " + user->release.value + ", which " + user->where + ", has a different migration " +
                       step.id.value +
                       ", and could not start again if this one were applied. Give this migration a number that " +
                       user->release.value + " does not use, and rerun the command",
                   {{"id", step.id.value}, {"release", user->release.value}});
  }
  return std::nullopt;
}

Instant deadline_of(const Draft& draft, const Join& join) {
  return draft.now + (join.timeout.count() > 0 ? join.timeout : draft.settings.wait_default);
}

Member make_member(const Draft& draft, const Join& join, std::size_t has_from) {
  Member member;
  member.party = join.party;
  member.incarnation = join.request.incarnation;
  member.host = join.host;
  member.client_version = join.client_version;
  member.release = join.release;
  member.may_apply = join.may_apply;
  member.fail_on_divergence = join.fail_on_divergence;
  member.has_from = has_from;
  if (join.snapshot) member.seen_token = join.snapshot->token;
  member.joined_at = draft.now;
  member.lease_ttl = std::min(join.lease.count() > 0 ? join.lease : draft.settings.lease, draft.settings.lease_max);
  member.lease_until = draft.now + member.lease_ttl;
  member.deadline = deadline_of(draft, join);
  member.hold = join.hold;
  member.unattended = join.unattended;
  member.accepts_prefix = join.accepts_prefix && join.plan && takes_ballots(*join.plan);
  if (join.vote_for.count() > 0) member.vote_until = end_of_vote(draft, join);
  return member;
}

Reply waits(const Round& round, const Member& member, std::string notice) {
  Reply reply;
  reply.verdict = Verdict::kWait;
  reply.round = round.id;
  reply.lease_until = member.lease_until;
  reply.notice = std::move(notice);
  return reply;
}

Reply told(Verdict verdict, const Round& round) {
  Reply reply;
  reply.verdict = verdict;
  reply.round = round.id;
  return reply;
}

std::string pin_notice(const Record& record, const Join& join) {
  if (!record.pin || !join.quorum || *join.quorum == record.pin->quorum) return {};
  return "the target is pinned to a quorum of " + describe(record.pin->quorum) + ", which overrides " +
         describe(*join.quorum);
}

std::string replaced_notice(const Round& round, const Join& join) {
  const Member* other = counting_member(round, join.party);
  if (other == nullptr || other->absent || other->incarnation == join.request.incarnation) return {};
  return "two live processes use the party name " + join.party.value + " (hosts " + other->host + " and " + join.host +
         "); the newer one counts";
}

// The release before the first one with sidecars is invisible to the gate.
std::string unseen_notice(const Draft& draft, const Round& round, const Join& join) {
  const ReleaseGate& gate = draft.record.gate;
  const bool first_deployment = join.snapshot && join.snapshot->standing_all && join.snapshot->standing.empty();
  if (join.release.empty() || first_deployment || gate.mode != GateMode::kEnforce ||
      gate.unsure_until != Instant{} ||      // the instances have not had time to report
      join.unattended || gate.unreported ||  // the gate holds, or an operator has checked
      round.state != State::kGathering || !is_gated(round.plan) ||
      look_at_gate(draft.record, round, draft.now).sees_old_code) {
    return {};
  }
  return "the release gate sees no old code, because no instance of an older release has ever reported: check that "
         "none is running, and start instances with syzygy run";
}

std::string excuse_notice(const Record& record, const Round& round) {
  const Quorum& asked = record.pin ? record.pin->quorum : round.asked;
  if (round.state != State::kGathering || round.effective.parties >= asked.parties) return {};
  std::string names;
  for (const auto& [party, excuse] : record.excuses) append_item(names, ", ", party.value);
  return "the quorum is " + std::to_string(round.effective.parties) + " instead of " + std::to_string(asked.parties) +
         " (excused: " + names + ")";
}

// A voter exits before a divergence could be reported to it.
std::string stage_notice(const Record& record, const Round& round, const Join& join) {
  if (join.vote_for.count() == 0) return {};
  for (const Round& other : record.rounds) {
    if (other.state != State::kGathering || other.id == round.id) continue;
    const auto there = std::ranges::find_if(other.members, [&](const Member& member) {
      return member.standing == Standing::kLive && member.party != join.party;
    });
    if (there == other.members.end()) continue;
    std::map<std::pair<StepId, std::string_view>, Stage> stages;
    for (const Step& step : other.plan.steps) stages[{step.id, step.content}] = step.stage;
    for (const Step& step : round.plan.steps) {
      const auto theirs = stages.find({step.id, step.content});
      if (theirs == stages.end() || theirs->second == step.stage) continue;
      return "migration " + step.id.value + " has stage " + std::string(to_string(step.stage)) + " here, but " +
             std::string(to_string(theirs->second)) + " in " + there->party.value +
             "; use the same syzygy version and stage settings in all regions";
    }
  }
  return {};
}

std::string deployed_notice(const Record& record, const Round& round, const Join& join) {
  const std::size_t counted = steps_of_member(record, round, join.party);
  if (counted == round.plan.steps.size()) return {};
  return "this run does not count for migration " + round.plan.steps[counted].id.value + ", because " +
         join.party.value + " votes only with --deployed. After a deployment there, run migrate " +
         (is_django(join.client_version) ? "" : "--post-deploy ") + "--deployed";
}

std::string and_also(std::string a, const std::string& b) {
  if (!a.empty() && !b.empty()) a += "; ";
  return a + b;
}

// Whether adding `party` would exceed the round's limit of parties.
bool too_many(const Round& round, const PartyName& party, const Settings& settings) {
  if (round.members.size() < settings.parties_max) return false;
  std::set<std::string_view> parties{party.value};
  for (const Member& member : round.members) {
    if (member.standing == Standing::kLive) parties.insert(member.party.value);
  }
  return parties.size() > settings.parties_max;
}

// Refuses the join if the record has no room for another process, and for the plan if it opens a round.
std::optional<Reply> full(const Draft& draft, const Plan* opens) {
  const std::size_t most = draft.settings.record_bytes_max;
  if (weight(draft.record) + weight_of_joining(opens) <= most) return std::nullopt;
  return refused(ErrorCode::kResourceExhausted, "RECORD_LIMIT",
                 "the record of target " + draft.record.target.value + " has reached its size limit (" +
                     std::to_string(most) +
                     " bytes); abort unneeded rounds, apply fewer migrations at a time with --to, or retry after "
                     "finished rounds have retired",
                 {{"limit", std::to_string(most)}});
}

// A repeated join only renews the lease and the vote.
void rejoin(Draft& draft, Round& round, Member& member, const Join& join) {
  member.lease_until = draft.now + member.lease_ttl;
  member.graced = false;
  if (member.standing == Standing::kLapsed) {
    member.standing = Standing::kLive;
    if (member.deadline <= draft.now) member.deadline = deadline_of(draft, join);
    draft.note(EventKind::kPartyRevived, &round, member);
  }
  if (member.absent) {
    member.absent = false;
    member.deadline = deadline_of(draft, join);
    draft.note(EventKind::kPartyRevived, &round, member);
  }
  if (join.vote_for.count() > 0) {
    member.vote_until = end_of_vote(draft, join);
    if (member.voted_since == Instant{}) member.voted_since = draft.now;
  }
}

Reply enter(Draft& draft, Round& round, const Join& join, std::size_t has_from) {
  Record& record = draft.record;
  const std::string notice = and_also(pin_notice(record, join), replaced_notice(round, join));
  for (Member& member : round.members) {
    if (member.incarnation != join.request.incarnation || member.standing == Standing::kLeft) continue;
    rejoin(draft, round, member, join);
    return waits(round, member, notice);
  }
  if (auto refusal = full(draft, nullptr)) return *refusal;
  // Members that have left are removed to make room.
  const auto departed = [&](const Member& m) {
    return m.standing == Standing::kLeft && (!round.grant || round.grant->incarnation != m.incarnation);
  };
  const bool crowded = round.members.size() >= draft.settings.members_max;
  if (too_many(round, join.party, draft.settings) || (crowded && std::ranges::none_of(round.members, departed))) {
    return refused(ErrorCode::kResourceExhausted, "PARTIES_LIMIT",
                   "round " + round.id.value + " is full: the limit is " + std::to_string(draft.settings.parties_max) +
                       " parties and " + std::to_string(draft.settings.members_max) + " processes in one round",
                   {{"limit", std::to_string(draft.settings.parties_max)}});
  }
  if (crowded) std::erase_if(round.members, departed);
  const bool complete_before = quorum_complete(record, round);
  std::erase_if(round.members, [&](const Member& m) { return m.incarnation == join.request.incarnation; });
  const Member* before = counting_member(round, join.party);
  const bool replaces = before != nullptr && !before->absent;
  Member member = make_member(draft, join, has_from);
  member.order = ++record.order;
  if (join.vote_for.count() > 0) member.voted_since = end_other_votes(draft, round, member);
  round.members.push_back(member);
  draft.note(EventKind::kPartyJoined, &round, member).text = join.host;
  if (replaces) draft.note(EventKind::kPartyReplaced, &round, member).text = notice;
  if (round.state == State::kGathering && !complete_before && quorum_complete(record, round)) {
    round.completed_by = member.incarnation;
  }
  return waits(round, member, notice);
}

// An incarnation gathers in one round at a time: joining with another plan takes it out of the one before.
void leave_other_gatherings(Draft& draft, const RoundId& stays, const IncarnationId& incarnation) {
  for (Round& round : draft.record.rounds) {
    if (round.state != State::kGathering || round.id == stays) continue;
    for (Member& member : round.members) {
      if (member.incarnation != incarnation || member.standing != Standing::kLive) continue;
      member.standing = Standing::kLeft;
      draft.note(EventKind::kPartyLeft, &round, member).text = "joined with another plan";
    }
  }
}

// A refused joiner stays in its previous round.
Reply move_in(Draft& draft, Round& round, const Join& join, std::size_t has_from) {
  Reply reply = enter(draft, round, join, has_from);
  if (reply.verdict != Verdict::kRefused) leave_other_gatherings(draft, round.id, join.request.incarnation);
  return reply;
}

Reply open(Draft& draft, const Join& join, PlanHash hash) {
  Record& record = draft.record;
  const auto gathering = std::ranges::count(record.rounds, State::kGathering, &Round::state);
  if (static_cast<std::size_t>(gathering) >= draft.settings.gathering_max) {
    return refused(ErrorCode::kResourceExhausted, "GATHERING_LIMIT",
                   "target " + record.target.value + " has " + std::to_string(gathering) +
                       " gathering rounds with different plans, and the limit is " +
                       std::to_string(draft.settings.gathering_max) + "; see syzygy status --target " +
                       record.target.value,
                   {{"limit", std::to_string(draft.settings.gathering_max)}});
  }
  if (auto refusal = full(draft, &*join.plan)) return *refusal;
  // An earlier attempt was committed without confirmation, and a clock jump has since expired its request ID.
  if (std::ranges::find(record.rounds, join.fresh_round, &Round::id) != record.rounds.end()) {
    return refused(ErrorCode::kUnavailable, "ROUND_ENDED_MEANWHILE",
                   "the store's clock jumped, and the round that this join opened has ended; join again");
  }
  Round round;
  round.id = join.fresh_round;
  if (record.pin == std::nullopt && !join.quorum) return *disagrees(record, round, join);
  round.asked = join.quorum.value_or(Quorum{});
  round.effective = effective_quorum(record, round.asked);
  if (!round.asked.roster.empty() && !record.pin && round.effective.roster.empty()) {
    return refused(ErrorCode::kFailedPrecondition, "ROSTER_EMPTY",
                   "every party of the " + describe(round.asked) + " is excused on target " + record.target.value +
                       ", so the quorum can never be reached; end an excuse (syzygy target excuse " +
                       record.target.value + " PARTY --end), or add a party to --expect in every pipeline",
                   {{"asked", describe(round.asked)}});
  }
  round.plan = *join.plan;
  round.hash = std::move(hash);
  std::string why = "quorum " + describe(round.effective);
  return move_in(draft, draft.open(std::move(round), std::move(why)), join, 0);
}

// Records a party with nothing pending. It becomes a guest only if a round must be settled.
Reply visit(Draft& draft, const Join& join) {
  Record& record = draft.record;
  if (auto refusal = deferred_elsewhere(record, join)) return *refusal;
  if (!record.visits.contains(join.party) && record.visits.size() >= draft.settings.parties_max) {
    record.visits.erase(std::ranges::min_element(record.visits, {}, [](const auto& entry) { return entry.second.at; }));
  }
  Visit& seen = record.visits[join.party];
  seen.at = draft.now;
  seen.last_step = join.snapshot ? join.snapshot->last_step : "";
  seen.release = join.release;
  seen.host = join.host;
  Event& event = draft.note(EventKind::kPartyVisited);
  event.party = join.party;
  event.incarnation = join.request.incarnation;
  event.text =
      seen.last_step.empty() ? "nothing pending" : "nothing pending; its newest migration is " + seen.last_step;

  Round* held = draft.holder();
  std::erase_if(record.guests, [&](const Member& m) { return m.incarnation == join.request.incarnation; });
  if (held != nullptr && held->state == State::kRecovering && held->last_run && join.may_apply && join.snapshot &&
      record.guests.size() < draft.settings.parties_max) {
    record.guests.push_back(make_member(draft, join, held->plan.steps.size()));
    record.guests.back().order = ++record.order;
    Reply reply = told(Verdict::kSettle, *held);
    reply.lease_until = record.guests.back().lease_until;
    return reply;
  }
  Reply reply;
  reply.verdict = Verdict::kNothingPending;
  if (held != nullptr && held->state == State::kIndeterminate) {
    reply.round = held->id;
    reply.notice = "round " + held->id.value + " of this target is INDETERMINATE; see syzygy status --target " +
                   record.target.value;
  }
  return reply;
}

// Votes that ask for different quorums gather in separate rounds, and count for each other through their ballots.
bool votes_apart(const Record& record, const Round& round, const Join& join) {
  const auto is_vote = [&](const Member& member) {
    const auto ballot = record.ballots.find(member.party);  // a repeated vote takes over from a process that waits
    return member.standing != Standing::kLive || member.vote_until != Instant{} ||
           (ballot != record.ballots.end() && std::ranges::count(ballot->second.casters, member.incarnation) > 0);
  };
  // A round that is past its election needs no further party, whatever became of its members' votes.
  const bool can_do_without = round.state != State::kGathering || std::ranges::all_of(round.members, is_vote);
  return join.vote_for.count() > 0 && join.quorum && takes_ballots(round.plan) && disagrees(record, round, join) &&
         can_do_without;
}

// The target keeps no history of opaque plans, so the record remembers the last one of each stage.
std::optional<Reply> opaque_plan_applied(const Record& record, const Join& join, const PlanHash& hash) {
  if (!join.plan->opaque || join.checked || join.again) return std::nullopt;
  const auto remembered = record.opaque_applied.find(join.plan->stage);
  if (remembered == record.opaque_applied.end() || remembered->second != hash) return std::nullopt;
  Reply reply;
  reply.verdict = Verdict::kApplied;
  for (const Round& round : record.rounds) {
    if (round.hash == hash && round.state == State::kSucceeded) reply.round = round.id;
  }
  reply.notice = "this plan was already applied; pass --again to run it again";
  return reply;
}

// The newest success that answers the join, or else the newest failure that its party has not acknowledged.
std::optional<Reply> earlier_outcome(const Record& record, const Join& join, const PlanHash& hash) {
  for (const Round& round : record.rounds | std::views::reverse) {
    if (round.state == State::kSucceeded && meets(round, join, hash) && answers(record, round, join)) {
      return told(Verdict::kApplied, round);
    }
  }
  for (const Round& round : record.rounds | std::views::reverse) {
    if (round.state == State::kFailed && !round.acknowledged.contains(join.party) && !was_interrupted(round) &&
        meets(round, join, hash)) {
      if (can_retry(record, round, join, hash)) continue;
      return told(Verdict::kFailed, round);
    }
  }
  return std::nullopt;
}

// Finds what a join with a plan belongs to, in the protocol's order: an outcome that answers it, the round that holds
// the target, a gathering round, a new round.
Reply route(Draft& draft, const Join& join) {
  Record& record = draft.record;
  Round* held = draft.holder();
  PlanHash hash = plan_hash(*join.plan);
  if (auto reply = opaque_plan_applied(record, join, hash)) return *reply;
  if (auto reply = earlier_outcome(record, join, hash)) return *reply;
  if (held != nullptr) {
    if (held->state == State::kIndeterminate) return told(Verdict::kIndeterminate, *held);
    if (const auto at = meets(*held, join, hash); at && !votes_apart(record, *held, join)) {
      if (auto refusal = disagrees(record, *held, join)) return *refusal;
      return move_in(draft, *held, join, *at);
    }
  }
  if (auto refusal = missing_release(record, join)) return *refusal;
  if (auto refusal = id_in_use(record, join)) return *refusal;
  if (auto refusal = deferred_elsewhere(record, join)) return *refusal;
  for (Round& round : record.rounds) {
    if (round.state != State::kGathering || round.hash != hash || votes_apart(record, round, join)) continue;
    if (auto refusal = disagrees(record, round, join)) return *refusal;
    return move_in(draft, round, join, 0);
  }
  Reply reply = open(draft, join, std::move(hash));
  if (reply.verdict != Verdict::kRefused) learn_step_names(record, join.step_names);
  return reply;
}

// A record from before Annex::callers starts with the parties that it knows otherwise.
void note_caller(Draft& draft, const Join& join) {
  Record& record = draft.record;
  auto& callers = record.annex.callers;
  const auto pinned_or = [&](const Quorum& asked) { return record.pin ? record.pin->quorum.parties : asked.parties; };
  const auto note = [&](const PartyName& party, std::uint32_t asked) {
    if (callers.size() >= draft.settings.parties_max && !callers.contains(party)) return;
    std::uint32_t& last = callers[party];
    if (asked > 1) last = asked;
  };
  if (callers.empty()) {
    for (const auto& [party, seen] : record.visits) note(party, 0);
    if (record.past) {
      for (const Member& member : record.past->members) note(member.party, 0);
    }
    for (const Round& round : record.rounds) {
      for (const Member& member : round.members) note(member.party, pinned_or(round.asked));
    }
  }
  note(join.party, pinned_or(join.quorum.value_or(Quorum{})));
}

// Learns what the joiner's release ships, and narrows the ballot of a party that is about to deploy it, or of a
// deployer that waits with it. Returns the steps that its vote is for, if it votes.
StepSet learn_set(Draft& draft, const Join& join, bool waits) {
  // A revert names the release to return to, but runs from the directory of a later one.
  if (join.plan && (join.plan->opaque || !is_forward(*join.plan))) return {};
  if (!join.manifest && !join.plan) return {};
  const bool votes = join.vote_for.count() > 0 && (join.manifest || is_gated(*join.plan));
  const bool adds_nothing = only_narrows(draft.record, join);
  const bool narrows =
      !votes && join.manifest && (is_pre_deploy(join) || (adds_nothing && waits && is_gated(*join.plan)));
  if (!votes && !narrows && join.release.empty()) return {};
  StepSet steps = learn_release(draft, join.release, join.manifest ? *join.manifest : manifest_of(*join.plan),
                                join.manifest.has_value());
  confirm_release_set(draft.record, join.release);
  if (join.manifest && is_pre_deploy(join)) withdraw_failures(draft.record, join.party, steps);
  if (narrows && narrow_ballot(draft, join.party, join.release, steps) && is_pre_deploy(join)) {
    draft.record.ballots.at(join.party).voter.release = join.release;
  }
  if (join.manifest && (votes || narrows)) undo_votes(draft.record, join.party, steps);
  if (is_pre_deploy(join)) note_begun_release(draft.record, join.party, join.release);
  if (!votes) return {};
  if (!is_pre_deploy(join)) {
    if (!adds_nothing) note_voted_release(draft.record, join.party, join.release);
    return steps;
  }
  const Manifest retained = retained_steps(draft.record, join.party, steps);
  return retained.steps.empty() ? StepSet{} : learn_release(draft, {}, retained, false);
}

}  // namespace

Quorum effective_quorum(const Record& record, const Quorum& asked) {
  Quorum effective = record.pin ? record.pin->quorum : asked;
  if (!effective.roster.empty()) {
    for (const auto& [party, excuse] : record.excuses) effective.roster.erase(party);
    effective.parties = static_cast<std::uint32_t>(effective.roster.size());
    return effective;
  }
  if (effective.parties == 0 || record.excuses.empty()) return effective;
  // The pipelines may already have dropped an excused party from N, unless it last asked for no more than N itself.
  std::int64_t included = 0;
  std::int64_t others = 0;
  const auto count = [&](const PartyName& party, bool is_included) {
    if (!record.excuses.contains(party)) {
      ++others;
    } else if (is_included) {
      ++included;
    }
  };
  for (const auto& [party, ballot] : record.ballots) count(party, ballot.asked.parties <= effective.parties);
  for (const auto& [party, last] : record.annex.callers) {
    if (!record.ballots.contains(party)) count(party, last > 0 && last <= effective.parties);
  }
  const std::int64_t parties = effective.parties;
  const std::int64_t least = std::min(parties - included, others);
  effective.parties =
      static_cast<std::uint32_t>(std::max<std::int64_t>({parties - std::ssize(record.excuses), least, 1}));
  return effective;
}

void supersede_on_quorum_change(Draft& draft, const std::string& why) {
  for (Round& round : draft.record.rounds) {
    if (round.state == State::kGathering && effective_quorum(draft.record, round.asked) != round.effective) {
      draft.end(round, State::kSuperseded, why + "; join again");
    }
  }
}

Reply on_join(Draft& draft, const Join& join) {
  Record& record = draft.record;
  if (join.snapshot && join.snapshot->token >= kTokenMax) {
    return refused(ErrorCode::kInvalidArgument, "TOKEN_IMPLAUSIBLE",
                   "the fence row in the target database has token " + std::to_string(join.snapshot->token.value) +
                       ", which is out of range; inspect and correct the row before running migrations");
  }
  if (auto refusal = check_binding(draft, join)) return *refusal;
  if (join.snapshot) draft.raise_token(join.snapshot->token, nullptr);
  if (join.snapshot) learn_history(record, *join.snapshot, join.checked);

  // A joiner that read the target after the lost run's commit knows its outcome.
  Round* held = draft.holder();
  if (held != nullptr && held->state == State::kRecovering && join.snapshot && join.snapshot->last_outcome &&
      join.snapshot->last_outcome->round == held->id) {
    Outcome outcome;
    outcome.message = "the outcome was found in the database by " + join.party.value;
    outcome.applier = held->last_run ? held->last_run->party : PartyName{};
    outcome.token = join.snapshot->last_outcome->token;
    outcome.in_target = true;
    outcome.steps_done = static_cast<std::uint32_t>(held->plan.steps.size());
    draft.conclude(*held, join.snapshot->last_outcome->state, std::move(outcome));
  }
  learn_applied(draft, join);
  if (is_replaced(record, join)) {
    if (!join.plan) return visit(draft, join);
    Reply reply = done();
    reply.notice = "this vote of " + join.party.value + " was replaced, withdrawn or aborted";
    return reply;
  }
  Reply reply = join.plan ? route(draft, join) : visit(draft, join);
  // Or two parties that have corrected their stages would each be refused for the other's earlier ones.
  if (!reply.error || reply.error->reason == kStageDiffers) learn_deferrals(record, join);
  if (reply.verdict == Verdict::kRefused) return reply;
  record.archived = false;
  note_caller(draft, join);
  const bool entered = reply.verdict == Verdict::kWait;
  update_deployer(draft, join);
  StepSet steps = learn_set(draft, join, entered);
  learn_summaries(record, join.summaries);
  if (join.vote_for.count() > 0) {
    record_vote(draft, join, make_member(draft, join, 0), std::move(steps), reply);
  }
  if (entered) {
    const Round& round = *draft.find(*reply.round);
    reply.notice = and_also(and_also(reply.notice, excuse_notice(record, round)), unseen_notice(draft, round, join));
    reply.notice =
        and_also(and_also(reply.notice, stage_notice(record, round, join)), deployed_notice(record, round, join));
  }
  return reply;
}

void compare_gatherings(Draft& draft) {
  Record& record = draft.record;
  std::vector<Round*> gathering;
  for (Round& round : record.rounds) {
    if (round.state == State::kGathering && !quorum_complete(record, round)) gathering.push_back(&round);
  }
  const auto lacks_one_of = [&](const Round& a, const Round& b) {
    const auto here = counted(record, a);
    return std::ranges::any_of(counted(record, b),
                               [&](const PartyName& p) { return std::ranges::find(here, p) == here.end(); });
  };
  for (Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    std::set<RoundId> odds;  // stays empty for a round that was just elected
    if (std::ranges::find(gathering, &round) != gathering.end()) {
      for (const Round* other : gathering) {
        if (other != &round && lacks_one_of(round, *other) && lacks_one_of(*other, round)) odds.insert(other->id);
      }
    }
    for (const RoundId& id : odds) {
      if (round.diverged.contains(id)) continue;
      Event& event = draft.note(EventKind::kDiverged, &round);
      event.data = id.value;
      event.text = first_difference(round.plan, draft.find(id)->plan);
    }
    for (const RoundId& id : round.diverged) {
      if (!odds.contains(id)) draft.note(EventKind::kConverged, &round).data = id.value;
    }
    round.diverged = std::move(odds);
  }
}

std::string describe(const Quorum& quorum) {
  if (quorum.roster.empty()) return std::to_string(quorum.parties);
  std::string text = "roster";
  for (const PartyName& party : quorum.roster) text += (text == "roster" ? " " : ", ") + party.value;
  return text;
}

Reply done(const Round* round) {
  Reply reply;
  reply.verdict = Verdict::kDone;
  if (round != nullptr) reply.round = round->id;
  return reply;
}

Reply refused(ErrorCode code, std::string reason, std::string message, std::map<std::string, std::string> metadata) {
  Reply reply;
  reply.verdict = Verdict::kRefused;
  reply.error = Error{code, std::move(reason), std::move(message), std::move(metadata), std::nullopt};
  return reply;
}

}  // namespace syzygy::round
