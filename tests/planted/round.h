// round.h - planted bugs (mutants) of the protocol: one for each invariant and guard, to check that the tests catch it.
//
// The patches in round/ insert them into a copy of src/coordinator/round (planted.py). There, PLANTED(name) is true for
// the bug that a test has selected in planted_now.
#pragma once

namespace syzygy::round {

// X(name, the invariant or rule it breaks, how)
// The guards are the invariants by number, the reasons of refusals, and rules by their word; planted_test fails on one
// that neither this table nor the next names.
// clang-format off
#define SYZYGY_PLANTED_TABLE(X) \
  X(quorum_off_by_one, "1", "one party fewer is enough") \
  X(ignores_quorum_mismatch, "QUORUM_MISMATCH", "parties may disagree about N") \
  X(counts_replaced, "2", "a party counts once for each of its incarnations") \
  X(counts_excused, "1", "an excused party counts") \
  X(counts_off_roster, "1", "a party off the roster counts") \
  X(counts_lapsed, "1", "a member with an expired lease counts") \
  X(elects_excused, "election", "an excused party is the first applier") \
  X(rejoin_counts_anew, "13", "the same incarnation joining again is a newcomer") \
  X(old_pushes_back, "replacing", "a replaced incarnation that renews counts again") \
  X(heir_lacks_steps, "applier lost", "a member that lacks a remaining step takes over") \
  X(sever_beats_outcome, "7", "a sever wins over the outcome in the target") \
  X(sever_beats_begun, "applier lost", "a sever wins over a step that was begun and not finished") \
  X(sever_beats_unknown, "applier lost", "a sever ends a run whose steps could not be compared") \
  X(resync_skipped, "15", "a store that was rolled back is trusted") \
  X(unrest_ignored, "15", "a new record assumes that its target is idle") \
  X(resync_elects, "15", "grants during resynchronisation") \
  X(resync_again, "15", "each late client restarts the resynchronisation of its epoch") \
  X(resync_foreign_row, "15", "the row of another database is taken for this one's") \
  X(resync_row_unread, "15", "a claim that the target refuses is no evidence") \
  X(resync_outcome_lost, "7", "an outcome that was reported before the rollback is lost") \
  X(suspicion_ignored, "15", "another server answers, and is believed at once") \
  X(resync_resolves, "RESYNCHRONISING", "an operator is granted a token during resynchronisation") \
  X(resync_token_low, "15", "the next token is not above the target's own") \
  X(resync_token_reset, "15", "the token restarts with the new epoch") \
  X(resync_keeps_ended, "7", "a round that ended in the lost epoch continues") \
  X(restart_knows_all, "9", "a grant from before a restart is assumed not to have run") \
  X(resync_forgets_round, "15", "a round that a client was in is forgotten") \
  X(visit_believed, "9", "a visitor with nothing pending ends a round in RECOVERING") \
  X(anything_succeeds, "9", "a claim that found something else pending is a success") \
  X(expires_while_applying, "moves", "a round that holds its target expires") \
  X(moves_unchecked, "moves", "and the table of moves is not looked at") \
  X(reports_last, "batch", "a report is applied after the joins of its batch") \
  X(indeterminate_retires, "indeterminate", "an INDETERMINATE round retires") \
  X(indeterminate_frees_target, "3", "an INDETERMINATE round does not hold its target") \
  X(suffix_without_history, "10", "a suffix joins without the history that makes it one") \
  X(success_answers_always, "late party", "a revert is never applied again") \
  X(failure_told_again, "23", "an acknowledged failure is reported forever") \
  X(forgets_opaque, "opaque plan", "the last opaque success is forgotten") \
  X(binding_ignored, "TARGET_MISMATCH", "two databases under one name") \
  X(any_database_replaces, "TARGET_MISMATCH", "any joiner's database replaces the bound one") \
  X(gone_database_returns, "TARGET_MISMATCH", "a late join rebinds a database that was replaced") \
  X(success_outlives_database, "24", "what succeeded in a database that is gone answers for the one in its place") \
  X(unknown_outlives_database, "indeterminate", "what a lost run left in a database that is gone holds the one in its place") \
  X(lack_unheard, "24", "a client that found a success's steps missing receives that success again") \
  X(pin_ignored, "pin", "the joiner overrules the pin") \
  X(excuse_below_one, "excuse", "excuses lower N to nothing") \
  X(pin_keeps_gatherings, "11", "a changed pin leaves gathering rounds as they are") \
  X(indeterminate_not_told, "indeterminate", "joiners gather beside an INDETERMINATE round") \
  X(visit_never_settles, "visit", "a visitor never settles a RECOVERING round") \
  X(generation_reused, "12", "two rounds share a generation") \
  X(token_not_raised, "4", "a token seen in the target is ignored") \
  X(shared_step_kept, "obsolete", "a gathering round outlives the success of its step") \
  X(revision_gap, "14", "a revision is skipped") \
  X(event_forgotten, "14", "a departure is not an event") \
  X(leaves_while_running, "APPLIER_RUNNING", "a running applier leaves at once") \
  X(lease_never_ends, "19", "the dead count for ever") \
  X(applier_revived, "19", "a late renewal revives the applier") \
  X(lock_delay_ignored, "lock delay", "an unfenced run is taken over while it stops") \
  X(grace_every_time, "grace", "a crash loop keeps the dead alive") \
  X(sever_never_times_out, "20", "an unconfirmed sever waits for ever") \
  X(sleeps_over_sever, "20", "nothing wakes the record when a sever's time is over") \
  X(sleeps_over_linger, "20", "nothing wakes the record when an ended round may go") \
  X(two_holders, "3", "a second round is elected beside the holder") \
  X(token_reused, "4", "two grants under one token") \
  X(elects_later, "18", "a complete quorum waits for the next tick") \
  X(dead_waiter_counts, "22", "a waiter that dies takes the run along") \
  X(quorum_unasked, "QUORUM_MISSING", "a round opens without a quorum") \
  X(severs_ended, "ROUND_ENDED", "a round that has ended is severed") \
  X(severs_unknown, "ROUND_INDETERMINATE", "an INDETERMINATE round is severed") \
  X(elects_voter, "election", "a member that may not apply is elected") \
  X(elects_declined, "election", "a member that has just declined is elected") \
  X(newest_not_favoured, "election", "the completing join is not preferred") \
  X(waits_for_ever, "20", "a round that no member can apply never ends") \
  X(unfenced_resumed, "applier lost", "an unfenced run is resumed") \
  X(settler_applies, "10", "a member elected to settle applies") \
  X(stale_claim_counts, "16", "the token of a claim is not looked at") \
  X(stale_report_counts, "16", "the token of a report is not looked at") \
  X(stale_progress_counts, "16", "any process may report progress") \
  X(stale_renewal_counts, "16", "the token of a heartbeat is not looked at") \
  X(late_report_counts, "16", "the old applier is believed after a higher token") \
  X(partial_plan_applied, "10", "the first claim applies what is left") \
  X(begun_step_resumed, "applier lost", "a begun step is run again") \
  X(lost_rounds_step_run_again, "10", "a step that a lost round had begun is run again") \
  X(outcome_ignored, "9", "the outcome in the target is not looked at") \
  X(fenced_out_fails, "fencing", "being fenced out is a failure") \
  X(final_round_changes, "6", "a decline touches finished rounds") \
  X(resolve_unattested, "ATTESTATION_REQUIRED", "a resolution needs no attestation") \
  X(resolve_stale, "RESOLUTION_STALE", "a resolution that was overtaken counts") \
  X(repeated_executed, "13", "a repeated request is executed again") \
  X(altered_accepted, "REQUEST_REUSED", "another body under an old id is answered") \
  X(old_executed, "REQUEST_OLD", "an older request is executed") \
  X(time_backwards, "time", "a clock that goes back takes the record along") \
  X(limits_ignored, "GATHERING_LIMIT", "gathering rounds are unlimited") \
  X(round_named_twice, "ROUND_ENDED_MEANWHILE", "a join that is executed again opens a second round of one name") \
  X(record_without_end, "RECORD_LIMIT", "a record grows until the store refuses it, and with it every report") \
  X(parties_without_end, "PARTIES_LIMIT", "parties are unlimited") \
  X(requests_without_end, "REQUESTS_LIMIT", "remembered requests are unlimited") \
  X(excuses_without_end, "EXCUSES_LIMIT", "excuses are unlimited") \
  X(token_believed, "TOKEN_IMPLAUSIBLE", "a fence row of nonsense raises the token for ever") \
  X(finding_unchecked, "FINDING_INVALID", "a claim that names a step beyond the plan") \
  X(nobody_acknowledges, "PARTY_MISSING", "an acknowledgement without a party is accepted") \
  X(resolve_unseen, "REVISION_STALE", "an operator resolves from an outdated revision") \
  X(resolve_unclaimed, "CLAIM_REQUIRED", "a resolution without a claim in the target") \
  X(verdict_unchecked, "VERDICT_INVALID", "a resolution to any state") \
  X(actor_forgotten, "resolution", "a resolution does not record its actor") \
  X(roster_emptied, "ROSTER_EMPTY", "the last of a pinned roster is excused") \
  X(roster_excused_away, "ROSTER_EMPTY", "a round opens whose whole roster is excused") \
  X(rebound_while_held, "TARGET_BUSY", "a target is rebound during a run") \
  X(votes_die_with_process, "votes", "a vote ends with the process that cast it") \
  X(votes_die_with_round, "votes", "a vote ends with a round that came to nothing") \
  X(late_renewal_revives, "votes", "a renewal gives a vote back the process that has gone") \
  X(votes_twice, "votes", "a party has a vote for each plan that it ever had") \
  X(old_votes_count, "votes", "an old copy of the store brings withdrawn votes back") \
  X(nobody_stays, "votes", "the voter that completes the quorum exits too") \
  X(withdrawn_too_late, "VOTE_COUNTED", "a vote is withdrawn from a round that was elected with it") \
  X(votes_for_any, "PLAN_AMBIGUOUS", "a vote for two plans goes to the later one") \
  X(gate_ignored, "17", "old code runs, and the plan that breaks it is applied") \
  X(silence_opens_gate, "gate", "an instance that fell silent is taken for gone") \
  X(blind_is_clear, "gate", "a party that never reported is taken for clear") \
  X(unattended_passes, "gate", "an unattended run passes a gate that has never seen old code") \
  X(hold_ignored, "gate", "the hold is not waited for") \
  X(blindness_untold, "gate", "there is no warning that the gate has never seen old code") \
  X(release_unasked, "RELEASE_MISSING", "a party does not say what its plan tolerates") \
  X(replaces_anybodys, "gate", "an instance confirms the end of another party's") \
  X(presences_without_end, "PRESENCES_LIMIT", "instances are unlimited") \
  X(lets_old_code_start, "gate", "old code is let in while its schema is taken away") \
  X(silence_unseen, "gate", "an instance whose lease is over is said to run") \
  X(buries_the_living, "PRESENCE_LIVE", "a live instance is confirmed gone") \
  X(votes_are_for_plans, "votes", "a vote counts only for its own plan") \
  X(ballots_count_twice, "votes", "a vote counts again for a step that was applied and reverted") \
  X(lent_quorum_ignored, "votes", "a vote counts in a round with a smaller quorum than it asked for") \
  X(quorum_cannot_change, "votes", "a vote with a new quorum is refused because of older votes") \
  X(empty_vote_ignored, "votes", "a vote with nothing pending does not replace the party's last one") \
  X(replaced_voter_stays, "votes", "the process of a replaced vote keeps counting") \
  X(replaced_voter_returns, "votes", "the process of a replaced vote casts it again") \
  X(abort_keeps_ballots, "votes", "the votes for an aborted plan apply it later") \
  X(excuse_counts_twice, "excuse", "a party is subtracted from a quorum that no longer includes it") \
  X(prefix_waits, "gate", "a step that qualifies waits for the rest of its plan") \
  X(checksums_ignored, "gate", "a release contains any step with an ID that it has") \
  X(reused_name_trusted, "gate", "old instances get the new set of a reused release name") \
  X(unknown_release_passes, "gate", "an unknown release contains every step") \
  X(revert_trusts_name, "gate", "a revert tolerates the release that it was started with") \
  X(override_is_broad, "17", "an override covers instances that started after it") \
  X(pause_ignored, "17", "a paused step runs") \
  X(rejections_ignored, "gate", "a party whose reports are rejected counts as clear") \
  X(any_release_restarts_hold, "gate", "the end of a release that contains the step restarts its hold") \
  X(vote_restarts_hold, "gate", "each new vote for a step restarts its hold") \
  X(sleeps_over_hold, "18", "nothing wakes the record when a hold ends") \
  X(tolerated_not_frozen, "gate", "the named releases are not stored at the election") \
  X(outage_ignored, "gate", "silence counts although no report could arrive") \
  X(gate_asked_once, "17", "a gated step starts on the decision of its round") \
  X(recovery_skips_gate, "17", "a recovered round resumes without a look at the gate") \
  X(retry_trusts_predecessor, "voting", "a retried vote leaves the round to the killed process of its party") \
  X(id_reused, "STEP_ID_IN_USE", "a hotfix takes the ID of a running release's migration") \
  X(idle_release_forgotten, "STEP_ID_IN_USE", "a hotfix takes the ID of a migration that an idle party has voted for") \
  X(retry_restores_vote, "voting", "a rollback does not bar the release that it undoes") \
  X(bar_never_lifted, "voting", "an instance that has stopped is not remembered as the last one seen") \
  X(hold_ignores_votes, "gate", "the hold starts when old code ended, however long before the quorum") \
  X(hold_ignores_excuse, "gate", "a quorum that an excuse or the end of a suspension completes starts no hold") \
  X(upgrade_moves_hold, "gate", "the votes that a released daemon stored restart its hold") \
  X(retry_restarts_hold, "gate", "each run without a vote restarts the hold") \
  X(vote_outlives_canary, "voting", "a vote counts in a party that was left on old code") \
  X(any_vote_ends_suspension, "voting", "a scheduled vote ends a suspension") \
  X(rejoin_ends_suspension, "voting", "the repeated join of a waiting pipeline ends a suspension") \
  X(service_ends_suspension, "voting", "another service counts as the newer release") \
  X(silent_release_runs, "voting", "a silent instance of the newer release prevents a suspension") \
  X(silent_release_accompanies, "voting", "an old release is not alone beside a silent instance of the newer one") \
  X(one_step_accompanies, "voting", "a release with only some of a vote's steps counts as the newer one") \
  X(canary_ends_suspension, "voting", "an instance of the newer release ends the suspension of a deployer's vote") \
  X(schedule_casts, "voting", "a vote without --deployed adds steps to a deployer's ballot") \
  X(schedule_counts, "voting", "a deployer's member counts for steps that its ballot lacks") \
  X(approval_casts, "DEPLOYED_REQUIRED", "an approval adds steps to a deployer's ballot") \
  X(deployed_vote_expires, "voting", "the vote of a standby region expires during a long hold") \
  X(pre_deploy_wins, "STAGE_DIFFERS", "a party applies a step that another copy of its release defers") \
  X(corrected_stage_unheard, "STAGE_DIFFERS", "two parties that have corrected a stage refuse each other for ever") \
  X(old_code_renews, "voting", "an instance without the migration renews the vote for it") \
  X(fixed_vote_renewed, "voting", "instances renew a vote whose validity was given") \
  X(wrong_image_trusted, "gate", "an instance gets the present set of its name, whichever it started with") \
  X(name_never_restored, "gate", "a wrong image blocks the true instances after it has stopped") \
  X(failure_forgotten, "voting", "the success of another migration hides a failure") \
  X(gate_forgets, "gate", "a new store assumes that no instance is running")

// Guards without a row above, and where they are held instead.
#define SYZYGY_GUARDS_ELSEWHERE(X) \
  X("5", "the fence in the target: tests/migration/servers; here the walk checks it for every bug") \
  X("8", "a reply before its commit is the engine's to plant: engine.h, tests/sim") \
  X("21", "a hint trusted as truth is the engine's to plant: engine.h, tests/sim") \
  X("ROUND_UNKNOWN", "nothing to act on: without it the process would stop") \
  X("MEMBER_UNKNOWN", "nothing to act on: the answer itself is held by the oracle") \
  X("VOTE_UNKNOWN", "nothing to act on: the answer itself is held by the oracle") \
  X("PLAN_UNKNOWN", "nothing to act on: without it the process would stop") \
  X("PRESENCE_UNKNOWN", "nothing to act on: the answer itself is held by the oracle") \
  X("NOTHING_GATED", "nothing to act on: the answer itself is held by the oracle") \
  X("NOTHING_TO_SEVER", "nothing to act on: without it the process would stop") \
  X("NOT_INDETERMINATE", "nothing to act on: without it the process would stop") \
  X("PARTY_UNKNOWN", "what people typed, not what programs decide: service_test") \
  X("TARGET_UNKNOWN", "a mistyped name, not a decision: service_test") \
  X("TARGET_IN_USE", "archiving decides nothing: the transcript archive") \
  X("COMPATIBLE_LIMIT", "a bound on what operators declare: releases_test") \
  X("STEP_INVALID", "nothing to act on: without it the process would stop") \
  X("BACKFILL_UNKNOWN", "a mistyped ID, not a decision: the transcript gate-backfill-after-a-rollback") \
  X("RECORD_NEWER", "the codec's: codec_test") \
  X("RECORD_CORRUPT", "the codec's: codec_test")
// clang-format on

#define SYZYGY_ENUMERATOR(name, guard, how) name,
enum class Planted { kNone, SYZYGY_PLANTED_TABLE(SYZYGY_ENUMERATOR) };
#undef SYZYGY_ENUMERATOR

inline Planted planted_now = Planted::kNone;

}  // namespace syzygy::round

#define PLANTED(name) (::syzygy::round::planted_now == ::syzygy::round::Planted::name)
