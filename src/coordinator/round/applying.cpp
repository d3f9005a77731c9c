// Applying: the findings of a claim, the progress of a run, and its result. assess_lost_run() implements the table
// "Applier lost" of PROTOCOL.md.
#include <algorithm>

#include "round/rules.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

Reply answer(Verdict verdict, const Round& round) {
  Reply reply;
  reply.verdict = verdict;
  reply.round = round.id;
  return reply;
}

void decline(Draft& draft, const IncarnationId& incarnation) {
  const Instant until = draft.now + draft.settings.decline;
  for (Round& round : draft.record.rounds) {
    if (is_final(round.state)) continue;  // it may still be a member of a lingering round
    for (Member& member : round.members) {
      if (member.incarnation == incarnation) member.declined_until = until;
    }
  }
  for (Member& guest : draft.record.guests) {
    if (guest.incarnation == incarnation) guest.declined_until = until;
  }
}

std::string listed(const std::vector<StepId>& steps) {
  if (steps.empty()) return "no migration was committed";
  std::string text = "these migrations remain applied:";
  for (std::size_t i = 0; i < steps.size() && i < 20; ++i) text += (i == 0 ? " " : ", ") + steps[i].value;
  if (steps.size() > 20) text += " and " + std::to_string(steps.size() - 20) + " more";
  return text;
}

Outcome found_under(const Grant& grant, std::string message, const Finding& finding) {
  Outcome outcome;
  outcome.message = std::move(message);
  outcome.applier = grant.party;
  outcome.token = grant.token;
  outcome.steps_done = static_cast<std::uint32_t>(finding.committed.size());
  return outcome;
}

std::size_t holds_from(const Round& round, const IncarnationId& incarnation) {
  for (const Member& member : round.members) {
    if (member.incarnation == incarnation) return member.has_from;
  }
  return round.plan.steps.size();
}

Reply proceed(Draft& draft, Round& round, const Confirm& confirm, std::size_t from) {
  Grant& grant = *round.grant;
  grant.claimed = true;
  grant.fenced = confirm.fenced && !round.plan.opaque;
  grant.from_step = from;
  grant.unsure = false;
  if (!grant.fenced) grant.lease_ttl = std::max(grant.lease_ttl, draft.settings.lease_unfenced);
  grant.lease_until = draft.now + grant.lease_ttl;
  grant.graced = false;
  round.remaining_from.reset();
  round.last_run = Run{grant.incarnation, grant.party, grant.token, grant.fenced, false};
  const std::string why =
      std::string(grant.fenced ? "fenced" : "unfenced") + ", from step " + round.plan.steps.at(from).id.value;
  draft.move(round, State::kApplying, why);
  Reply reply = answer(Verdict::kProceed, round);
  reply.from_step = from;
  reply.token = grant.token;
  reply.lease_until = grant.lease_until;
  return reply;
}

Reply conclude(Draft& draft, Round& round, State to, Outcome outcome) {
  draft.conclude(round, to, std::move(outcome));
  return answer(Verdict::kStop, round);
}

Reply indeterminate(Draft& draft, Round& round, const Grant& grant, const Finding& finding, const std::string& why) {
  return conclude(draft, round, State::kIndeterminate, found_under(grant, why + kResolveAdvice, finding));
}

std::string begun_and_not_finished(const Round& round, const Finding& finding) {
  const bool another = !finding.begun_by.empty() && finding.begun_by != round.id;
  return "step " + finding.step.value + " runs outside a transaction and may be partly applied" +
         (another ? " (started by round " + finding.begun_by.value + ")" : "");
}

// The first claim of a round, of which nothing has run yet.
Reply assess_first_claim(Draft& draft, Round& round, const Confirm& confirm) {
  const Finding& finding = confirm.finding;
  const Grant grant = *round.grant;
  using Kind = Finding::Kind;
  if (finding.kind == Kind::kWhole || (finding.kind == Kind::kUnknown && round.plan.opaque)) {
    return proceed(draft, round, confirm, 0);
  }
  if (finding.kind == Kind::kNothing) {
    return conclude(draft, round, State::kSucceeded,
                    found_under(grant, "all migrations of the plan were already applied", finding));
  }
  // A round that this record has lost died in the middle of that step.
  if (finding.kind == Kind::kBegun) {
    return indeterminate(draft, round, grant, finding, begun_and_not_finished(round, finding));
  }
  draft.end(round, State::kSuperseded, "the pending migrations differ from this plan; recompute the plan");
  return answer(Verdict::kStop, round);
}

// Resumes if the claimer has the remaining steps, or leaves them to a member that does. Otherwise they stay pending.
Reply resume(Draft& draft, Round& round, const Confirm& confirm, std::size_t from) {
  const Grant grant = *round.grant;
  // Instances may start while a fenced applier is lost, and not every client asks before its steps.
  const GateView gate = look_at_gate(draft.record, round, draft.now, from);
  if (gate.shut && !round.plan.opaque) {
    stop_at_gate(draft, round, from, gate);
    return answer(Verdict::kStop, round);
  }
  if (!grant.settle && holds_from(round, grant.incarnation) <= from) return proceed(draft, round, confirm, from);
  const bool another_has_them = std::ranges::any_of(round.members, [&](const Member& member) {
    return is_present(member) && member.may_apply && member.has_from <= from;
  });
  if (another_has_them) {
    round.remaining_from = from;
    decline(draft, grant.incarnation);  // or it would be re-elected in a loop while the other member declines
    draft.recover(
        round, grant.party.value + " lacks step " + round.plan.steps.at(from).id.value + ", which another party has");
    return answer(Verdict::kStop, round);
  }
  std::string why = lost_applier(round) + " was lost before step " + round.plan.steps.at(from).id.value +
                    ", and no waiting party has that step; " + listed(confirm.finding.committed);
  if (round.plan.opaque) {  // its tool may have done a part of the work
    return conclude(draft, round, State::kFailed, found_under(grant, std::move(why), confirm.finding));
  }
  draft.stop(round, from, std::move(why));
  return answer(Verdict::kStop, round);
}

// "Applier lost": a run reached APPLYING before this claim.
Reply assess_lost_run(Draft& draft, Round& round, const Confirm& confirm) {
  const Finding& finding = confirm.finding;
  const Grant grant = *round.grant;
  const bool over = round.last_run->fenced || round.last_run->ended || finding.sessions_gone;
  using Kind = Finding::Kind;
  if (finding.kind == Kind::kNothing) {
    return conclude(draft, round, State::kSucceeded,
                    found_under(grant, "all migrations of the plan are in the history", finding));
  }
  // This takes precedence over a sever: the step's effect is unknown, and the next round would run it again.
  if (finding.kind == Kind::kBegun) {
    return indeterminate(draft, round, grant, finding, begun_and_not_finished(round, finding));
  }
  if (round.sever) {
    if (!over)
      return indeterminate(draft, round, grant, finding,
                           "the round was aborted, but its run is not confirmed to have stopped");
    // A claimer that could not read the history would have missed a begun step, and has written no token that would
    // stop a run that was only frozen.
    if (finding.kind == Kind::kUnknown && !round.plan.opaque) {
      return indeterminate(draft, round, grant, finding,
                           "the round was aborted, and its steps could not be compared with the database's history");
    }
    return conclude(
        draft, round, State::kFailed,
        found_under(grant,
                    "aborted by " + round.sever->actor + " (" + round.sever->reason + "); " + listed(finding.committed),
                    finding));
  }
  switch (finding.kind) {
    case Kind::kUnknown:
      if (round.plan.opaque && round.plan.on_applier_lost == OnApplierLost::kRetry && over)
        return resume(draft, round, confirm, 0);
      return indeterminate(draft, round, grant, finding,
                           lost_applier(round) + " was lost, and the result of its run cannot be checked");
    case Kind::kWhole:
    case Kind::kSuffix:
      if (round.last_run->fenced || round.last_run->ended) {
        return resume(draft, round, confirm, finding.kind == Kind::kWhole ? 0 : finding.from_step);
      }
      [[fallthrough]];
    default:
      if (!over) {
        return indeterminate(
            draft, round, grant, finding,
            lost_applier(round) + " was lost during an unfenced run, and its database sessions may still be running");
      }
      return conclude(draft, round, State::kFailed,
                      found_under(grant, lost_applier(round) + " was lost; " + listed(finding.committed), finding));
  }
}

}  // namespace

bool holds_grant(const Round& round, const IncarnationId& incarnation, Token token) {
  return round.grant && round.grant->incarnation == incarnation && round.grant->token == token;
}

Reply on_confirm(Draft& draft, const Confirm& confirm) {
  Round* round = draft.find(confirm.round);
  if (round == nullptr) {
    return refused(ErrorCode::kNotFound, "ROUND_UNKNOWN",
                   "target " + draft.record.target.value + " no longer has round " + confirm.round.value);
  }
  if (round->state != State::kElected || !holds_grant(*round, confirm.request.incarnation, confirm.token)) {
    return answer(Verdict::kStop, *round);
  }
  const Grant grant = *round->grant;
  if (confirm.claim == Claim::kRefused) {
    if (confirm.row_token >= kTokenMax) {
      return refused(ErrorCode::kInvalidArgument, "TOKEN_IMPLAUSIBLE", "the fence row's token is out of range");
    }
    const Token known = draft.record.token;
    draft.raise_token(confirm.row_token, round);
    draft.recover(*round, "the claim was refused: the fence row has token " + std::to_string(confirm.row_token.value));
    check_fence_row(draft, confirm.row_token, known, grant.party);
    return answer(Verdict::kStop, *round);
  }
  if (confirm.claim == Claim::kDeclined) {
    decline(draft, grant.incarnation);
    Event& event = draft.note(EventKind::kApplierDeclined, round);
    event.party = grant.party;
    event.incarnation = grant.incarnation;
    event.token = grant.token;
    event.text = confirm.description.value_or(confirm.reason);
    draft.recover(*round, grant.party.value + " declined: " + confirm.description.value_or(confirm.reason));
    return answer(Verdict::kStop, *round);
  }
  const Finding& finding = confirm.finding;
  if (finding.kind == Finding::Kind::kSuffix && finding.from_step >= round->plan.steps.size()) {
    return refused(ErrorCode::kInvalidArgument, "FINDING_INVALID",
                   "from_step " + std::to_string(finding.from_step) + " is beyond the plan's " +
                       std::to_string(round->plan.steps.size()) + " steps");
  }
  Event& event = draft.note(EventKind::kApplierClaimed, round);
  event.party = grant.party;
  event.incarnation = grant.incarnation;
  event.token = grant.token;
  if (finding.kind == Finding::Kind::kOutcome && finding.outcome && finding.outcome->round == round->id) {
    Outcome outcome = found_under(grant, "the round's outcome was found in the database", finding);
    outcome.in_target = true;
    outcome.token = finding.outcome->token;
    if (round->last_run) outcome.applier = round->last_run->party;
    return conclude(draft, *round, finding.outcome->state, std::move(outcome));
  }
  return round->last_run ? assess_lost_run(draft, *round, confirm) : assess_first_claim(draft, *round, confirm);
}

Reply on_progress(Draft& draft, const Progressed& progressed) {
  Round* round = draft.find(progressed.round);
  if (round == nullptr || !holds_grant(*round, progressed.incarnation, progressed.token)) {
    Reply reply;
    reply.verdict = Verdict::kStop;
    return reply;
  }
  const std::string note = progressed.description.value_or(progressed.note);
  round->progress = Progress{progressed.step_index, progressed.step, note, draft.now, progressed.activity};
  Event& event = draft.note(EventKind::kStepProgress, round);
  event.party = round->grant->party;
  event.token = progressed.token;
  event.text = note;
  event.data = progressed.step.value;
  return answer(round->sever ? Verdict::kStop : Verdict::kDone, *round);
}

Reply on_report(Draft& draft, const Report& report) {
  Round* round = draft.find(report.round);
  const auto evidence = [&] {
    Event& event = draft.note(EventKind::kEvidence, round);
    event.incarnation = report.request.incarnation;
    event.token = report.token;
    event.text = "a late report: " + report.description.value_or(report.message);
    Reply reply;
    reply.verdict = Verdict::kEvidence;
    if (round != nullptr) reply.round = round->id;
    return reply;
  };
  if (round == nullptr) {
    return refused(ErrorCode::kNotFound, "ROUND_UNKNOWN",
                   "target " + draft.record.target.value + " no longer has round " + report.round.value);
  }
  const bool current =
      round->state == State::kApplying && holds_grant(*round, report.request.incarnation, report.token);
  // The previous applier may still report until a higher token is granted.
  const bool last = round->state == State::kRecovering && round->last_run && round->last_run->token == report.token &&
                    round->last_run->incarnation == report.request.incarnation && draft.record.token == report.token;
  if (!current && !last) return evidence();

  Outcome outcome;
  outcome.message = report.description.value_or(report.message);
  outcome.failed_step = report.failed_step;
  outcome.exit_code = report.exit_code;
  outcome.steps_done = report.steps_done;
  outcome.applier = round->last_run->party;
  outcome.token = report.token;
  outcome.in_target = report.in_target;
  switch (report.result) {
    case RunResult::kSucceeded:
      draft.conclude(*round, State::kSucceeded, std::move(outcome));
      break;
    case RunResult::kFailed:
      if (round->sever)
        outcome.message = "aborted by " + round->sever->actor + " (" + round->sever->reason + "); " + outcome.message;
      draft.conclude(*round, State::kFailed, std::move(outcome));
      break;
    case RunResult::kIndeterminate:
      draft.conclude(*round, State::kIndeterminate, std::move(outcome));
      break;
    case RunResult::kChanged:
      round->last_run->ended = round->last_run->ended || report.session_ended;
      if (current) draft.recover(*round, "the history changed during the run; the steps will be compared again");
      break;
    case RunResult::kFencedOut: {
      if (report.row_token >= kTokenMax) {
        return refused(ErrorCode::kInvalidArgument, "TOKEN_IMPLAUSIBLE", "the fence row's token is out of range");
      }
      round->last_run->ended = round->last_run->ended || report.session_ended;
      const Token known = draft.record.token;
      draft.raise_token(report.row_token, round);
      if (current)
        draft.recover(*round, "the applier was fenced out by token " + std::to_string(report.row_token.value));
      check_fence_row(draft, report.row_token, known, round->last_run->party);
      break;
    }
  }
  return answer(Verdict::kDone, *round);
}

}  // namespace syzygy::round
