// rules.h - one function per command. Each changes the draft and says what the asker is told.
//
// Internal to src/round: step.cpp ends leases first, weeds out repeated requests, calls these in order, and elects
// afterwards.
#pragma once

#include <span>

#include "round/command.h"
#include "round/draft.h"
#include "round/effect.h"

namespace syzygy::round {

Reply on_join(Draft& draft, const Join& join);                       // joining.cpp
Reply on_renew(Draft& draft, const Renew& renew);                    // leases.cpp
Reply on_confirm(Draft& draft, const Confirm& confirm);              // applying.cpp
Reply on_progress(Draft& draft, const Progressed& progressed);       // applying.cpp
Reply on_report(Draft& draft, const Report& report);                 // applying.cpp
Reply on_leave(Draft& draft, const Leave& leave);                    // leaving.cpp
Reply on_sever(Draft& draft, const SeverRound& sever);               // operator.cpp
Reply on_resolve_begin(Draft& draft, const ResolveBegin& begin);     // operator.cpp
Reply on_resolve_finish(Draft& draft, const ResolveFinish& finish);  // operator.cpp
Reply on_set_target(Draft& draft, const SetTarget& set);             // operator.cpp
Reply on_vote(Draft& draft, const Vote& vote);                       // voting.cpp
Reply on_attend(Draft& draft, const Attend& attend);                 // attending.cpp
Reply on_rejected(Draft& draft, const RejectedReport& report);       // attending.cpp
Reply on_set_gate(Draft& draft, const SetGate& set);                 // gate_settings.cpp
Reply on_register(Draft& draft, const RegisterRelease& command);     // learning.cpp
void on_grace(Draft& draft, const Grace& grace);                     // leases.cpp

// The vote of `member` is over. False: it had none. (voting.cpp)
bool end_vote(Draft& draft, Round& round, Member& member, const std::string& why);
// Its process goes, and its vote stands from now on. False: it did not vote. (voting.cpp)
bool leave_vote(Draft& draft, Round& round, Member& member, const std::string& why);
// A party has one vote: those that `now`, who votes in `in`, had cast before are over. Since when it votes for this
// plan and release without a break. (voting.cpp)
Instant end_other_votes(Draft& draft, const Round& in, const Member& now);
// Records the vote of a join that was answered with `reply`, and decides whether the voter stays to apply. (voting.cpp)
void record_vote(Draft& draft, const Join& join, Member voter, StepSet steps, Reply& reply);
// Rounds that came to nothing in this step leave the votes for their plans standing: the next generation opens with
// them. (voting.cpp)
void gather_again_for_votes(Draft& draft);

// Replaces the party's ballot. False if the vote is the same as before. (ballots.cpp, as are the following)
bool cast_ballot(Draft& draft, Member voter, StepSet steps, const Quorum& asked);
// Whether the join repeats a vote that a later one of its party has replaced.
bool is_replaced(const Record& record, const Join& join);
// False if it had ended before.
bool end_ballot(Draft& draft, Ballot& ballot);
void end_ballots(Draft& draft);
// Ends those that support a gated step of the plan.
void end_ballots_for(Draft& draft, const Plan& plan);
void forget_old_ballots(Draft& draft);
Instant forget_at(const Ballot& ballot);

// Adds the manifest to the catalog, as the set of release `name` unless that is empty. Returns the set, which is empty
// if the catalog is full. (learning.cpp, as are the following)
StepSet learn_release(Draft& draft, const ReleaseName& name, const Manifest& manifest, bool exact);
void learn_applied(Draft& draft, const Join& join);
// REQUIRES: the round has just become SUCCEEDED or FAILED.
void learn_outcome(Draft& draft, const Round& round);
void forget_history(Draft& draft);
// Whether the snapshot was read before the outcome was decided.
bool precedes(const Snapshot& snapshot, const Outcome& outcome);

// Refusals of names that were probably mistyped. `may_be_new`: the advice offers --new-name. (operator.cpp)
std::optional<Reply> unknown_target(const Record& record);
std::optional<Reply> unknown_party(const Record& record, const PartyName& party, bool may_be_new);
// Tells an operator that the next change creates the target; empty if it exists. (operator.cpp)
std::string creation_notice(const Record& record);

// The database that a joiner comes with is the target's, or becomes it; else why not. (binding.cpp)
std::optional<Reply> check_binding(Draft& draft, const Join& join);
// Says that the target is that database from now on. What was told of another one says nothing about it. (binding.cpp)
void bind(Draft& draft, const Binding& binding, Event said);

// What a command brings beside its request: a memory, and what a join saw in the target. Before anything is judged: it
// may show that this record is of an older life. (resync.cpp)
void take_evidence(Draft& draft, const Command& command);
// A claim or a guard of `party` found `row` in the target, while `known` was the highest token that was granted here.
// (resync.cpp)
void look_at_row(Draft& draft, Token row, Token known, const PartyName& party);
// Of a round whose present record may be an old one: what else it may have come to is taken for a run, which is to be
// judged by the target, or by nobody. (resync.cpp)
void assume_run(Draft& draft, Round& round);
// That life, of the record or of its database, is over: whoever comes from it later tells nothing new. (resync.cpp)
void remember_life(Record& record, const std::string& life);
// The resynchronisation, if its time is over. (resync.cpp)
void end_resync(Draft& draft);

// Ends what time has ended: leases, deadlines, excuses, grants, unconfirmed severs, empty gatherings, lingering.
// (leases.cpp)
void end_what_is_over(Draft& draft);
// Marks instances as silent, expires them, and ends rejections. (attending.cpp, as are the next two)
void end_presences(Draft& draft);
// The instances are known to have ended.
void remove_instances(Draft& draft, std::span<const std::string> instances);
std::optional<Instant> next_expiry(const ReleaseGate& gate);
// Ends the exemptions and the override that have expired. (gate_settings.cpp)
void end_gate_settings(Draft& draft);
// Updates Round::hold_until, and notes each hold that has ended. (leases.cpp)
void track_holds(Draft& draft);
// Rounds at odds with each other are marked, and unmarked. (joining.cpp)
void compare_gatherings(Draft& draft);
// The next instant at which end_what_is_over() or elect() has something to do. (leases.cpp)
std::optional<Instant> next_wake(const Record& record, const Settings& settings);

// N or the roster as it binds a round whose first joiner asked for `asked`: the pin wins, each excuse lowers it, never
// below 1. parties 0: neither is given. (joining.cpp)
Quorum effective_quorum(const Record& record, const Quorum& asked);
// Gathering rounds whose effective quorum is not what it was when they opened are superseded. (joining.cpp)
void supersede_requorumed(Draft& draft, const std::string& why);

// How long after the end of a grant's lease its run may still be stopping.
Duration lock_delay(const Round& round, const Settings& settings);

Reply done(const Round* round = nullptr);
Reply refused(ErrorCode code, std::string reason, std::string message,
              std::map<std::string, std::string> metadata = {});
std::string describe(const Quorum& quorum);  // "3" or "roster eu-west, us-east"

}  // namespace syzygy::round
