// rules.h - one function per command. Each changes the draft and returns the reply.
//
// Internal to src/coordinator/round. step.cpp expires leases, filters out repeated requests, calls these in order, and
// then elects.
#pragma once

#include <span>

#include "round/command.h"
#include "round/draft.h"
#include "round/effect.h"
#include "round/gate.h"
#include "round/vote_terms.h"

namespace syzygy::round {

Reply on_join(Draft& draft, const Join& join);                       // joining.cpp
Reply on_renew(Draft& draft, const Renew& renew);                    // leases.cpp
Reply on_confirm(Draft& draft, const Confirm& confirm);              // applying.cpp
Reply on_begin_step(Draft& draft, const BeginStep& begin);           // beginning.cpp
Reply on_progress(Draft& draft, const Progressed& progressed);       // applying.cpp
Reply on_report(Draft& draft, const Report& report);                 // applying.cpp
Reply on_leave(Draft& draft, const Leave& leave);                    // leaving.cpp
Reply on_sever(Draft& draft, const SeverRound& sever);               // operator.cpp
Reply on_resolve_begin(Draft& draft, const ResolveBegin& begin);     // operator.cpp
Reply on_resolve_finish(Draft& draft, const ResolveFinish& finish);  // operator.cpp
Reply on_set_target(Draft& draft, const SetTarget& set);             // operator.cpp
Reply on_vote(Draft& draft, const Vote& vote);                       // voting.cpp
Reply on_attend(Draft& draft, const Attend& attend);                 // presence.cpp
Reply on_rejected(Draft& draft, const RejectedReport& report);       // presence.cpp
Reply on_set_gate(Draft& draft, const SetGate& set);                 // gate_settings.cpp
Reply on_register(Draft& draft, const RegisterRelease& command);     // learning.cpp
void on_grace(Draft& draft, const Grace& grace);                     // leases.cpp

// Invariant 16: only the granted incarnation, and only under its current token. (applying.cpp)
bool holds_grant(const Round& round, const IncarnationId& incarnation, Token token);
// Stops the round before step `from`, because `view` is shut. Returns the reason. (beginning.cpp)
std::string stop_at_gate(Draft& draft, Round& round, std::size_t from, const GateView& view);

// Ends the member's vote. False if it had none. (voting.cpp)
bool end_vote(Draft& draft, Round& round, Member& member, const std::string& why);
// The member's process is gone, and its vote remains. False if it did not vote. (voting.cpp)
bool leave_vote(Draft& draft, Round& round, Member& member, const std::string& why);
// Keeps only the vote. Unlike after an expired lease, no renewal brings the process back: it must join. (voting.cpp)
void dismiss_process(Member& voter);
// Ends the earlier votes of the party of `now`, which is voting in round `in`. Returns the time since which the party
// has voted for this plan and release without a break. (voting.cpp)
Instant end_other_votes(Draft& draft, const Round& in, const Member& now);
inline bool is_pre_deploy(const Join& join) {
  return join.plan ? join.plan->stage == PlanStage::kPreDeploy : join.pre_deploy;
}
// Records the vote of a join that was answered with `reply`, and decides whether the voter stays to apply. (voting.cpp)
void record_vote(Draft& draft, const Join& join, Member voter, StepSet steps, Reply& reply);
// Opens the next generation with the votes of each round that failed, was stopped, or whose quorum changed, in this
// step. (voting.cpp)
void reopen_with_votes(Draft& draft);

// Replaces the party's ballot. False if the vote is the same as before. (ballots.cpp, as are the following)
bool cast_ballot(Draft& draft, Member voter, StepSet steps, const Quorum& asked, AskedTerms terms);
// Takes a vote that may not add a step (deployers.h): the ballot gets its conditions, and loses the steps that
// `shipped` lacks. False if the vote is the same as before.
bool amend_ballot(Draft& draft, const Member& voter, const StepSet& shipped, const Quorum& asked);
// Whether the join repeats a vote that a later one of its party has replaced.
bool is_replaced(const Record& record, const Join& join);
// Ends the ballot and the party's votes in gathering rounds, and dismisses the processes that cast it.
void revoke_ballot(Draft& draft, Ballot& ballot, const std::string& why);
// Ends all ballots, and nothing else.
void end_ballots(Draft& draft);
// Revokes those that support a gated step of the plan, or did until they expired.
void revoke_ballots_for(Draft& draft, const Plan& plan);
// Likewise for any gated step that is not applied. Returns their parties.
std::vector<PartyName> revoke_pending_ballots(Draft& draft);
// What a pre-deploy vote for `shipped` keeps: the pending steps in it that the party's ballot supports.
Manifest retained_steps(const Record& record, const PartyName& party, const StepSet& shipped);
// The party's ballot loses the pending steps that `release`, which ships `shipped`, lacks. False if there are none.
bool narrow_ballot(Draft& draft, const PartyName& party, const ReleaseName& release, const StepSet& shipped);
void forget_old_ballots(Draft& draft);
Instant forget_at(const Ballot& ballot);

// Adds the manifest to the catalog, as the set of release `name` unless that is empty. Returns the set, which is empty
// if the catalog is full. (learning.cpp, as are the following)
StepSet learn_release(Draft& draft, const ReleaseName& name, const Manifest& manifest, bool exact);
void learn_applied(Draft& draft, const Join& join);
// The round has just ended, with its first `done` steps applied.
void learn_outcome(Draft& draft, const Round& round, std::size_t done);
void forget_history(Draft& draft);
// Whether the snapshot was read before the outcome was decided.
bool precedes(const Snapshot& snapshot, const Outcome& outcome);

// Refusals of names that were probably mistyped. `may_be_new`: the advice offers --new-name. (operator.cpp)
std::optional<Reply> unknown_target(const Record& record);
std::optional<Reply> unknown_party(const Record& record, const PartyName& party, bool may_be_new);
// Tells an operator that the next change creates the target; empty if it exists. (operator.cpp)
std::string creation_notice(const Record& record);

// Checks that the joiner's database is the target's, or binds the target to it. Otherwise returns the refusal.
// (binding.cpp)
std::optional<Reply> check_binding(Draft& draft, const Join& join);
// Binds the target to the database, and discards what was known of a previous one. (binding.cpp)
void bind(Draft& draft, const Binding& binding, Event said);

// Takes a command's memory and snapshot as evidence. It must run before any decision, because it may reveal that the
// record is outdated. (resync.cpp)
void take_evidence(Draft& draft, const Command& command);
// A claim or guard of `party` found token `row` in the target, while `known` was the highest granted. Starts a
// resynchronisation if that reveals a rollback. (resync.cpp)
void check_fence_row(Draft& draft, Token row, Token known, const PartyName& party);
// The record may be an old copy, so assumes that the round has run. Only the target can tell the result. (resync.cpp)
void assume_run(Draft& draft, Round& round);
// Records that an epoch or a database has ended, so that a late client from it triggers nothing. (resync.cpp)
void remember_ended(Record& record, const std::string& id);
// Ends the resynchronisation if its time is up. (resync.cpp)
void end_resync(Draft& draft);

// Ends everything that has expired: leases, deadlines, excuses, grants, unconfirmed severs, empty gathering rounds and
// lingering rounds. (leases.cpp)
void expire_due(Draft& draft);
// After an outage, closes the gate until the sidecars have had time to retry. (presence.cpp, as are the next three)
void await_reports(Draft& draft);
// Marks instances as silent, expires them, and ends rejections.
void end_presences(Draft& draft);
// The instances are known to have ended.
void remove_instances(Draft& draft, std::span<const std::string> instances);
std::optional<Instant> next_expiry(const Record& record);
// Ends the exemptions and the override that have expired. (gate_settings.cpp)
void end_gate_settings(Draft& draft);
// Updates Round::hold_until, and notes each hold that has ended. (leases.cpp)
void track_holds(Draft& draft);
// Updates Round::diverged. (joining.cpp)
void compare_gatherings(Draft& draft);
// The next instant at which expire_due() or elect() has something to do. (leases.cpp)
std::optional<Instant> next_wake(const Record& record, const Settings& settings);

// The quorum of a round whose first joiner asked for `asked`. A pin overrides it, and each excuse lowers it, but never
// below 1. `parties` is 0 if there is neither a pin nor a request. (joining.cpp)
Quorum effective_quorum(const Record& record, const Quorum& asked);
// Supersedes the gathering rounds whose effective quorum has changed since they opened. (joining.cpp)
void supersede_on_quorum_change(Draft& draft, const std::string& why);

// How long after the end of a grant's lease its run may still be stopping.
Duration lock_delay(const Round& round, const Settings& settings);

Reply done(const Round* round = nullptr);
Reply refused(ErrorCode code, std::string reason, std::string message,
              std::map<std::string, std::string> metadata = {});
std::string describe(const Quorum& quorum);  // "3" or "roster eu-west, us-east"

}  // namespace syzygy::round
