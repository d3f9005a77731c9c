// Votes as members of a round, which remain after their process has exited. ballots.cpp has their other effect.
#include <algorithm>
#include <utility>

#include "base/sha256.h"
#include "round/deployers.h"
#include "round/rules.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

// A UUID derived from the ended round's.
RoundId next_id(const Round& ended) {
  std::string id = sha256_hex(ended.id.value + "\n" + std::to_string(ended.generation.value)).substr(0, 32);
  id[12] = '8';  // version 8: custom
  id[16] = '8';
  for (const std::size_t at : {20, 16, 12, 8}) id.insert(at, 1, '-');
  return RoundId{std::move(id)};
}

// Whether the votes for a round that ended in this step remain valid.
bool plan_is_still_wanted(const Record& record, const Round& ended) {
  const bool failed = ended.state == State::kFailed && !ended.sever;
  const bool regathers = ended.state == State::kSuperseded && effective_quorum(record, ended.asked) != ended.effective;
  if (!failed && !regathers && !was_stopped(ended)) return false;
  return std::ranges::none_of(record.rounds, [&](const Round& other) {
    return other.state == State::kSucceeded && other.ended_at == ended.ended_at &&
           shares_a_step(other.plan, ended.plan);
  });
}

std::size_t steps_applied(const Round& ended) {
  if (was_stopped(ended)) return *ended.remaining_from;
  const bool has_failed = ended.state == State::kFailed && !ended.plan.opaque;
  return has_failed ? std::min<std::size_t>(ended.outcome->steps_done, ended.plan.steps.size()) : 0;
}

Plan remaining_plan(const Round& ended) {
  Plan plan = ended.plan;
  const auto done = static_cast<std::ptrdiff_t>(steps_applied(ended));
  plan.steps.erase(plan.steps.begin(), plan.steps.begin() + done);
  return plan;
}

// Nothing was applied, so no party needs to acknowledge the failure.
void acknowledge_for_all(Draft& draft, Round& round) {
  for (const Member& member : round.members) {
    if (round.acknowledged.insert(member.party).second)
      draft.note(EventKind::kAcknowledged, &round).party = member.party;
  }
}

}  // namespace

bool end_vote(Draft& draft, Round& round, Member& member, const std::string& why) {
  if (member.vote_until == Instant{} || member.standing != Standing::kLive) return false;
  if (member.absent) member.deadline = member.vote_until;  // so it does not appear to have timed out
  member.vote_until = member.voted_since = Instant{};
  if (!member.absent) return true;  // its process keeps waiting
  member.absent = false;
  member.standing = Standing::kLeft;
  draft.note(EventKind::kPartyLeft, &round, member).text = why;
  return true;
}

bool leave_vote(Draft& draft, Round& round, Member& member, const std::string& why) {
  if (member.standing != Standing::kLive || member.vote_until <= draft.now) return false;
  member.absent = true;
  draft.note(EventKind::kVoteStands, &round, member).text = why + "; its vote is kept";
  return true;
}

void dismiss_process(Member& voter) {
  voter.absent = true;
  voter.lease_until = Instant{};
}

Instant end_other_votes(Draft& draft, const Round& in, const Member& now) {
  Instant since = draft.now;
  for (Round& round : draft.record.rounds) {
    if (is_final(round.state)) continue;
    for (Member& member : round.members) {
      if (member.party != now.party || member.incarnation == now.incarnation) continue;
      const bool same = round.id == in.id && member.release == now.release && member.vote_until > draft.now;
      const Instant before = member.voted_since;
      if (round.state != State::kGathering) continue;
      if (end_vote(draft, round, member, "the party voted again") && same) since = std::min(since, before);
    }
  }
  return since;
}

namespace {

// A voter stays if steps of its plan can run and no process of another party is there to apply them. One of its own
// party may be a killed job that this one retries.
bool must_stay(const Record& record, const Round& round, const Member& voter) {
  const auto electable = [&](const PartyName& party) {
    const std::set<PartyName>& roster = round.effective.roster;
    return round.state != State::kGathering ||
           (!record.excuses.contains(party) && (roster.empty() || roster.contains(party)));
  };
  const bool another = std::ranges::any_of(round.members, [&](const Member& other) {
    return other.party != voter.party && is_present(other) && other.may_apply && electable(other.party);
  });
  if (!voter.may_apply || another) return false;
  if (round.state != State::kGathering) return true;
  return voter.accepts_prefix ? voted_steps(record, round) > 0 : quorum_complete(record, round);
}

// A vote that was cast while its round was running may have been replaced since.
bool still_supports(const Record& record, const Member& member, const Plan& plan, const Quorum& effective) {
  const auto ballot = record.ballots.find(member.party);
  if (ballot == record.ballots.end()) return true;
  const bool replaced = std::ranges::count(ballot->second.replaced, member.incarnation) > 0;
  if (!takes_ballots(plan)) return !replaced;
  if (replaced && effective_quorum(record, ballot->second.asked) != effective) return false;  // it is lent instead
  return std::ranges::all_of(plan.steps, [&](const Step& step) {
    return ballot->second.is_current(record.now) && record.catalog->contains(ballot->second.steps, key_of(step));
  });
}

Reply withdraw_vote(Draft& draft, const Vote& vote) {
  Record& record = draft.record;
  // Checked first, because a refusal must change nothing.
  for (const Round& round : record.rounds) {
    if (is_final(round.state) || round.state == State::kGathering) continue;
    const bool counted = std::ranges::any_of(round.members, [&](const Member& member) {
      return member.party == vote.party && member.vote_until != Instant{};
    });
    if (!counted) continue;
    return refused(ErrorCode::kFailedPrecondition, "VOTE_COUNTED",
                   "the vote has already been counted: round " + round.id.value + " is " +
                       std::string(to_string(round.state)) + "; to stop the round, run syzygy abort --target " +
                       record.target.value + " --reason \"...\"");
  }
  const std::string why = "the vote was withdrawn" + (vote.reason.empty() ? "" : ": " + vote.reason);
  Reply reply;
  for (Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    for (Member& member : round.members) {
      if (member.party != vote.party) continue;
      if (end_vote(draft, round, member, why)) reply.round = round.id;
    }
  }
  const auto ballot = record.ballots.find(vote.party);
  const bool had_ballot = ballot != record.ballots.end() && ballot->second.is_current(draft.now);
  if (!reply.round && !had_ballot) {
    return refused(ErrorCode::kNotFound, "VOTE_UNKNOWN",
                   vote.party.value + " has no current vote on target " + record.target.value);
  }
  if (ballot != record.ballots.end()) revoke_ballot(draft, ballot->second, why);
  if (!reply.round) {
    Event& event = draft.note(EventKind::kPartyLeft);
    event.party = vote.party;
    event.text = why;
  }
  reply.vote_changed = true;
  reply.verdict = Verdict::kDone;
  return reply;
}

}  // namespace

void record_vote(Draft& draft, const Join& join, Member voter, StepSet steps, Reply& reply) {
  Record& record = draft.record;
  Quorum asked = record.pin ? record.pin->quorum : join.quorum.value_or(Quorum{});
  AskedTerms terms{.deployed = join.deployed && !is_pre_deploy(join),
                   .renews = has_default_validity(draft, join) && !needs_deployed(record, join.party)};
  if (is_pre_deploy(join) && !steps.ranges.empty()) {  // the steps that it retains keep their conditions
    const Ballot& before = record.ballots.at(join.party);
    asked = before.asked;
    voter.hold = before.voter.hold;
    voter.unattended = before.voter.unattended;
    voter.vote_until = before.voter.vote_until;
    const VoteTerms* terms_before = terms_of(record, join.party);
    terms.renews = terms_before != nullptr && terms_before->renews;
  }
  const bool amends = only_narrows(record, join);
  reply.vote_changed =
      amends ? amend_ballot(draft, voter, steps, asked) : cast_ballot(draft, voter, std::move(steps), asked, terms);
  if (reply.verdict == Verdict::kWait) {
    Round& round = *draft.find(*reply.round);
    Member& member = *std::ranges::find(round.members, voter.incarnation, &Member::incarnation);
    if (amends) member.vote_until = voter.vote_until;  // narrowing has ended all of the party's votes
    if (must_stay(record, round, member)) return;
    dismiss_process(member);
    if (amends && steps_of_member(record, round, join.party) == 0)
      end_vote(draft, round, member, "it lacks --deployed");
    reply.verdict = Verdict::kDone;
    reply.lease_until.reset();
    return;
  }
  // It entered no round, but it still replaces the party's votes for other plans.
  const PlanHash hash = join.plan ? plan_hash(*join.plan) : PlanHash{};
  for (Round& round : record.rounds) {
    if (round.state != State::kGathering || round.hash == hash) continue;
    for (Member& member : round.members) {
      if (member.party == join.party) end_vote(draft, round, member, "the party voted again");
    }
  }
  if (reply.vote_changed && !amends) {
    draft.note(EventKind::kVoteStands, nullptr, voter).text =
        join.release.empty() ? "voted" : "voted for release " + join.release.value;
  }
}

Reply on_vote(Draft& draft, const Vote& vote) {
  Record& record = draft.record;
  if (vote.withdraw) return withdraw_vote(draft, vote);
  Round* chosen = nullptr;
  for (Round& round : record.rounds) {
    if (is_final(round.state) || !round.hash.value.starts_with(vote.plan.value)) continue;
    if (chosen != nullptr && chosen->hash != round.hash) {
      return refused(ErrorCode::kInvalidArgument, "PLAN_AMBIGUOUS",
                     "several plan hashes begin with " + vote.plan.value + "; give more digits");
    }
    chosen = &round;
  }
  if (chosen == nullptr) {
    return refused(ErrorCode::kNotFound, "PLAN_UNKNOWN",
                   "target " + record.target.value + " has no waiting plan whose hash begins with " + vote.plan.value +
                       "; see syzygy status --target " + record.target.value);
  }
  if (steps_of_member(record, *chosen, vote.party) < chosen->plan.steps.size()) {
    return refused(ErrorCode::kFailedPrecondition, "DEPLOYED_REQUIRED",
                   vote.party.value +
                       " votes only with --deployed. Once it has deployed a release with these migrations, run migrate "
                       "--post-deploy --deployed there");
  }
  if (chosen->members.size() >= draft.settings.members_max ||
      weight(record) + weight_of_joining(nullptr) > draft.settings.record_bytes_max) {
    return refused(ErrorCode::kResourceExhausted, "PARTIES_LIMIT",
                   "round " + chosen->id.value +
                       " is full: it has reached the limit of processes, or the target's record its size limit");
  }
  std::erase_if(chosen->members, [&](const Member& m) { return m.incarnation == vote.request.incarnation; });
  Member member;
  member.party = vote.party;
  member.incarnation = vote.request.incarnation;
  member.host = vote.host;
  member.may_apply = false;
  record.order += 1;
  member.order = record.order;
  member.joined_at = draft.now;
  member.vote_until = draft.now + (vote.vote_for.count() > 0 ? vote.vote_for : draft.settings.vote_default);
  member.voted_since = end_other_votes(draft, *chosen, member);
  member.absent = true;
  member.reason = vote.reason;
  chosen->members.push_back(member);
  draft.note(EventKind::kPartyJoined, chosen, member).text = "voted" + (vote.reason.empty() ? "" : ": " + vote.reason);
  StepSet steps = takes_ballots(chosen->plan) ? learn_release(draft, {}, manifest_of(chosen->plan), false) : StepSet{};
  Reply reply = done(chosen);
  reply.vote_changed = cast_ballot(draft, member, std::move(steps), {}, {});
  return reply;
}

void reopen_with_votes(Draft& draft) {
  Record& record = draft.record;
  std::vector<RoundId> ended;
  for (const Event& event : draft.events) {
    if (event.kind == EventKind::kRoundMoved && is_final(event.to)) ended.push_back(event.round);
  }
  for (const RoundId& id : ended) {
    const Round* was = draft.find(id);
    if (was == nullptr || !plan_is_still_wanted(record, *was)) continue;
    if (draft.find(next_id(*was)) != nullptr) continue;  // a resynchronisation has restored its successor
    Plan plan = remaining_plan(*was);
    if (plan.steps.empty()) continue;
    PlanHash hash = steps_applied(*was) > 0 ? plan_hash(plan) : was->hash;
    const Quorum effective = effective_quorum(record, was->asked);
    std::vector<Member> votes;
    for (const Member& member : was->members) {
      if (member.standing != Standing::kLive || member.vote_until <= draft.now) continue;
      if (!still_supports(record, member, plan, effective)) continue;
      votes.push_back(member);
      dismiss_process(votes.back());
      votes.back().declined_until = Instant{};
      votes.back().has_from = 0;
    }
    const bool gathers = std::ranges::any_of(
        record.rounds, [&](const Round& round) { return round.state == State::kGathering && round.hash == hash; });
    if (votes.empty() || effective.parties == 0 || gathers) continue;
    if (was->state == State::kFailed && !was->last_run) acknowledge_for_all(draft, *draft.find(id));
    Round round;
    round.id = next_id(*was);
    round.plan = std::move(plan);
    round.hash = std::move(hash);
    round.asked = was->asked;
    round.effective = effective;
    Round& again = draft.open(std::move(round), "reopened with the remaining votes: quorum " + describe(effective));
    for (const Member& vote : votes) {
      draft.note(EventKind::kPartyJoined, &again, vote).text = "its vote was carried over";
      again.members.push_back(vote);
    }
  }
}

}  // namespace syzygy::round
