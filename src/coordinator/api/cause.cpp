#include "api/cause.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <string_view>

#include "api/cause_text.h"
#include "api/lock_wait.h"
#include "api/release_status.h"
#include "base/name.h"
#include "base/step_order.h"
#include "base/text.h"
#include "round/failures.h"
#include "round/gate.h"
#include "round/last_outcome.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

using round::State;

std::string first_line(std::string_view text) { return std::string(text.substr(0, text.find('\n'))); }

std::string party_on(const PartyName& party, const std::string& host) {
  if (party.empty()) return "an unknown region";
  return party.value + (host.empty() ? "" : " (host " + host + ")");
}

std::string party_on(const round::Round& r, const PartyName& party, const IncarnationId& incarnation) {
  const auto member = std::ranges::find(r.members, incarnation, &round::Member::incarnation);
  return party_on(party, member != r.members.end() && !incarnation.empty() ? member->host : "");
}

std::string runner_of(const round::Round& r) {
  const IncarnationId of_run = r.last_run ? r.last_run->incarnation : IncarnationId{};
  return party_on(r, ran_by(r), of_run);
}

// A lock wait that lasts this long is unlikely to end by itself.
constexpr Duration kLockWaitEscalatesAfter{10'000};

std::optional<LockWait> lock_wait_of(const round::Progress& progress) {
  if (!progress.activity) return std::nullopt;
  const round::Activity& activity = *progress.activity;
  if (activity.kind != round::Activity::Kind::kLockWait) return std::nullopt;
  LockWait wait;
  wait.lock = Lock{activity.blocker_pid, activity.blocker};
  if (activity.attempt > 0) wait.attempt = std::int64_t{activity.attempt} + 1;
  if (activity.retry_in.count() > 0) wait.retry_in = activity.retry_in;
  wait.needs_operator = activity.waited >= kLockWaitEscalatesAfter;
  return wait;
}

void add_lock_wait(const round::Progress& progress, std::string& text, Cause& out) {
  const std::optional<LockWait> wait = lock_wait_of(progress);
  if (!wait) return;
  const Lock& lock = wait->lock;
  out.attention = wait->needs_operator ? Attention::kNeedsSomebody : Attention::kWaits;
  if (wait->retry_in) out.next_attempt_at = progress.at + *wait->retry_in;
  if (wait->attempt) out.counts.push_back("attempt " + std::to_string(*wait->attempt));
  text += lock.holder.empty() ? " and is waiting for a lock" : " and is waiting for a lock held by " + lock.holder;
  if (lock.pid != 0) out.next.push_back(suggest_termination(lock.pid));
  out.lock = lock;
}

Cause working(const round::Record& record, const round::Round& r) {
  Cause out;
  out.attention = Attention::kWorks;
  out.since = r.elected_at;
  const std::string who = r.grant ? r.grant->party.value : "The applier";
  std::string text;
  if (r.state == State::kElected) {
    text = who + (r.grant && r.grant->settle ? " is checking what the lost applier did" : " was elected to apply");
    if (r.progress && r.grant && r.progress->at >= r.elected_at.value_or(Instant{}))
      add_lock_wait(*r.progress, text, out);
  } else {
    text = who + " is applying " + count_of(r.plan.steps.size(), "step", "steps");
    if (r.progress) {
      out.step = r.progress->step.value;
      text = who + " is applying " + (out.step.empty() ? "a step" : step_called(record, r, r.progress->step)) + " (" +
             std::to_string(r.progress->step_index + 1) + " of " + std::to_string(r.plan.steps.size()) + ")";
      add_lock_wait(*r.progress, text, out);
    }
    if (r.last_run && r.grant && r.last_run->token < r.grant->token) text += ", after another applier was lost";
  }
  if (r.sever) text += "; the run was aborted (" + r.sever->reason + ") and is waiting for it to stop";
  out.add(text + ".");
  return out;
}

Cause recovering(const round::Round& r) {
  Cause out;
  const bool has_member = std::ranges::any_of(r.members, round::is_present);
  out.attention = has_member ? Attention::kWaits : Attention::kNeedsSomebody;
  out.since = r.elected_at;
  out.add("The applier " + runner_of(r) + " was lost.");
  out.add(has_member ? "Another region will take over."
                     : "No other process is waiting: run the pipeline of any region again to continue.");
  return out;
}

Cause indeterminate(const round::Record& record, const round::Round& r) {
  Cause out;
  out.attention = Attention::kNeedsSomebody;
  std::string text = "The outcome of the run by " + runner_of(r) + " is unknown";
  if (r.outcome) {
    out.since = r.outcome->at;
    out.step = r.outcome->failed_step.value;
    std::string why = first_line(r.outcome->message);
    why = why.substr(0, why.find(round::kResolveAdvice));  // `next` has the whole commands
    if (!why.empty()) text += ": " + why;
  }
  out.add(with_stop(text));
  out.add(
      "The target is blocked. Check whether the migration completed and that it is no longer running, then "
      "record the outcome.");
  // syzygy resolve cannot write Django's history, or connect to MySQL.
  const bool is_of_django = !r.plan.opaque && std::ranges::any_of(r.members, is_django);
  if (is_of_django) {
    out.next.push_back({"python manage.py syzygyresolve", "In the Django project, show how to record it"});
  }
  const auto resolve = [&](const char* verdict, const char* does) {
    std::vector<std::string> arguments{"resolve", "--target", record.target.value};
    // With a database, an outcome that is recorded there takes precedence.
    if (record.binding) arguments.insert(arguments.end(), {"--database", "URL"});
    arguments.insert(arguments.end(), {"--attest-stopped", "--as", verdict, "--reason", kReasonPlaceholder});
    out.next.push_back(suggest(std::move(arguments), does));
    out.next.back().recommended = !is_of_django;
  };
  resolve("succeeded", "If it completed");
  resolve("failed", "If it did not");
  return out;
}

constexpr char kFailureAdvice[] = "Fix the cause and run the pipelines again.";

Cause failed(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  if (r.sever) {
    out.attention = Attention::kQuiet;
    out.add(with_stop("Aborted by " + r.sever->actor + ": " + r.sever->reason));
    return out;
  }
  out.attention = Attention::kNeedsSomebody;
  std::string text = ran_by(r).empty() ? "Failed" : "Failed in " + runner_of(r);
  if (!r.outcome) {
    out.add(text);
    return out;
  }
  out.step = r.outcome->failed_step.value;
  if (!out.step.empty()) text += " at step " + step_called(record, r, r.outcome->failed_step);
  out.add(with_stop(text + ": " + first_line(r.outcome->message)));
  out.add(kFailureAdvice);
  return out;
}

std::string name_or_id(const round::Record& record, const Step& step) {
  const std::string name = round::name_of(record, step);
  return name.empty() ? step.id.value : name;
}

// "in eu (host a) at step 0002_email: column "x" does not exist."
std::string where_and_why(const round::Record& record, const round::StepFailure& failure) {
  return with_stop("in " + party_on(failure.party, failure.host) + " at step " + name_or_id(record, failure.step) +
                   ": " + first_line(failure.message));
}

Cause failed(const round::Record& record, const round::StepFailure& failure) {
  Cause out;
  out.attention = Attention::kNeedsSomebody;
  out.round = failure.round;
  out.state = State::kFailed;
  out.step = failure.step.id.value;
  out.since = failure.at;
  out.add("Failed " + where_and_why(record, failure));
  out.add(kFailureAdvice);
  return out;
}

// The round that a cause describes; nullptr if it describes the target.
const round::Round* round_of(const round::Record& record, const Cause& cause) {
  const auto found = std::ranges::find(record.rounds, cause.round, &round::Round::id);
  if (found != record.rounds.end()) return &*found;
  return record.past && record.past->id == cause.round ? &*record.past : nullptr;
}

// Whether the round has another text of the migration that failed.
bool corrects(const round::Round& r, const round::StepFailure& failure) {
  const auto is_that_migration = [&](const Step& step) { return same_id(step.id, failure.step.id); };
  return r.opened_at >= failure.at && round::is_forward(r.plan) && !round::has_step(r.plan, failure.step) &&
         std::ranges::any_of(r.plan.steps, is_that_migration);
}

// Whether pipelines were rerun with the same text. Votes outlive a failure, so they show no such intent.
bool repeats(const round::Round& r, const round::StepFailure& failure) {
  return failure.unvoted && r.state == State::kGathering && round::has_step(r.plan, failure.step) &&
         std::ranges::any_of(r.members, round::is_present);
}

// `cause` is that of `r`, which corrects or repeats the failed migration.
Cause retried(const round::Record& record, const round::Round& r, const round::StepFailure& failure, Cause cause) {
  const bool is_corrected = corrects(r, failure);
  if (r.state == State::kGathering && !cause.here.empty()) {
    cause.add(names_of(cause.here) + (cause.here.size() == 1 ? " is" : " are") + " ready to apply " +
              (is_corrected ? "a corrected " : "the unchanged ") + step_called(record, r, failure.step.id) + ".");
  }
  cause.add("The previous attempt failed " + where_and_why(record, failure));
  // A Job restarts by itself, so an unchanged migration does not show that anything was fixed.
  if (!is_corrected) cause.attention = Attention::kNeedsSomebody;
  if (r.state != State::kGathering || cause.missing.empty() || !failure.unvoted) return cause;
  // Their pipelines ended with that failure, so these regions are not down, and need no excuse.
  cause.add((is_corrected ? "Run" : "If the cause is fixed, run") +
            std::string(cause.missing.size() == 1 ? " the pipeline of " : " the pipelines of ") +
            names_of(cause.missing) + " again.");
  cause.next.clear();
  return cause;
}

// `cause` is that of the last round, whose failure may have been dealt with since.
Cause without_resolved_failure(const round::Record& record, Cause cause) {
  const auto failure = std::ranges::find(record.annex.failures, cause.round, &round::StepFailure::round);
  if (failure == record.annex.failures.end()) return cause;
  Cause out;
  out.since = failure->at;
  out.label = "Idle";
  out.add("Migration " + name_or_id(record, failure->step) + " failed, " +
          (failure->aborted ? "and was aborted." : "and no pipeline or vote is waiting for it any more."));
  return out;
}

Cause succeeded(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  const std::size_t steps = r.outcome && r.outcome->steps_done > 0 ? r.outcome->steps_done : r.plan.steps.size();
  const PartyName by = ran_by(r);
  std::string text = "Applied" + (by.empty() ? "" : " by " + by.value) + ": " + count_of(steps, "step", "steps");
  if (!r.plan.opaque && !r.plan.steps.empty()) text += ", up to " + step_called(record, r, r.plan.steps.back().id);
  out.add(text + ".");
  return out;
}

// The parties that joined a round which ended while it gathered.
std::set<PartyName> arrived_parties(const round::Record& record, const round::Round& r) {
  // A retired round also lists the parties of earlier rounds (round/last_outcome.cpp).
  const bool is_past = record.past && &r == &*record.past;
  std::set<PartyName> came;
  for (const round::Member& member : r.members) {
    const bool is_inherited = member.standing == round::Standing::kLapsed ||
                              (member.standing == round::Standing::kLeft && member.joined_at < r.opened_at);
    if (!is_past || !is_inherited) came.insert(member.party);
  }
  return came;
}

// The parties that such a round expected, and that never joined.
std::set<PartyName> absent_parties(const round::Record& record, const round::Round& r,
                                   const std::set<PartyName>& came) {
  const auto never_came = [&](std::set<PartyName> parties) {
    std::erase_if(parties, [&](const PartyName& party) { return came.contains(party); });
    return parties;
  };
  if (!r.effective.roster.empty()) return never_came(r.effective.roster);
  std::set<PartyName> expected = round::usual_parties(record, r);
  for (const round::Member& member : r.members) {
    if (member.standing == round::Standing::kLapsed) expected.insert(member.party);
  }
  std::set<PartyName> absent = never_came(std::move(expected));
  // The previous round may have run without an excused party. Use all known names if their number fits.
  std::set<PartyName> known = never_came(round::known_parties(record));
  std::erase_if(known, [&](const PartyName& party) { return record.excuses.contains(party); });
  return known.size() > absent.size() && came.size() + known.size() == r.effective.parties ? known : absent;
}

// What the gate would say if the parties that timed out were still waiting.
round::GateView gate_after_timeout(const round::Record& record, const round::Round& r) {
  round::Round waiting = r;
  waiting.state = State::kGathering;
  for (std::size_t i = 0; i < r.members.size(); ++i) {
    if (has_timed_out(record, r, r.members[i])) waiting.members[i].standing = round::Standing::kLive;
  }
  return round::look_at_gate(record, waiting, record.now);
}

// Explains the timeout of a round that had its quorum.
void explain_timeout_with_quorum(const round::Record& record, const round::Round& r, Cause& out) {
  const round::GateView gate = gate_after_timeout(record, r);
  if (!gate.shut) {
    out.add("Timed out: " + names_of(out.here) + " stopped waiting before anything was applied.");
    out.add(round::is_gated(r.plan) ? "The release gate is open now. Run the pipelines again."
                                    : "Run the pipelines again.");
    return;
  }
  const StepId& step = r.plan.steps[gate.step].id;
  out.step = step.value;
  out.add(
      "Timed out: " + names_of(out.here) + " waited at the release gate, which holds " + step_called(record, r, step),
      round::obstacles_of(gate));
  out.add("Run the pipelines again once the gate is open.");
  out.next.push_back(suggest_inspection(record, "List the releases and instances in each region"));
  if (gate.paused) out.next.push_back(suggest_resume(record));
}

Cause dissolved(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  out.add(r.sever ? with_stop("Aborted by " + r.sever->actor + " before it started: " + r.sever->reason)
                  : "Aborted before it started.");
  const std::set<PartyName> came = arrived_parties(record, r);
  // A vote for another plan may have counted, so the members of a round with votes do not show who was missing.
  if (came.size() >= r.effective.parties || !record.ballots.empty()) return out;
  const std::set<PartyName> absent = absent_parties(record, r, came);
  out.missing.assign(absent.begin(), absent.end());
  if (!absent.empty()) out.add("It was waiting for " + names_of(absent) + ".");
  return out;
}

// `here` are the parties that waited until their deadline; `missing` those that were expected and never joined.
Cause expired(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  std::set<PartyName> waited;
  for (const round::Member& member : r.members) {
    if (has_timed_out(record, r, member)) waited.insert(member.party);
  }
  const std::set<PartyName> came = arrived_parties(record, r);
  std::set<PartyName> absent = absent_parties(record, r, came);
  std::set<PartyName> departed = departed_parties(record, r);
  std::erase_if(departed, [&](const PartyName& party) { return came.contains(party); });
  for (const PartyName& party : departed) absent.erase(party);
  out.departed.assign(departed.begin(), departed.end());
  out.missing.assign(absent.begin(), absent.end());
  out.here.assign(waited.begin(), waited.end());
  if (waited.empty()) {
    out.add("Cancelled: " + names_of(came) + " left before anything was applied.");
    return out;
  }
  out.attention = Attention::kNeedsSomebody;
  const std::size_t lacked = r.effective.parties > waited.size() ? r.effective.parties - waited.size() : 0;
  out.missing_unnamed = lacked - std::min(lacked, absent.size() + departed.size());
  if (lacked == 0) {
    out.missing.clear();
    explain_timeout_with_quorum(record, r, out);
    return out;
  }
  if (const auto others = parties_with_other_plan(record, r); !others.empty()) {
    out.add("Timed out: " + names_of(waited) + " had another plan than " + names_of(std::views::keys(others)) + ": " +
            others.begin()->second + ".");
    out.add("Run the pipelines again with the same migrations in all regions.");
    return out;
  }
  out.add("Timed out: " + names_of(waited) + " waited for " +
          (absent.empty() ? count_of(lacked, "more region", "more regions") : names_of(absent)) + ".");
  if (!departed.empty()) out.add(names_of(departed) + " had timed out before that.");
  out.add("Run the pipelines again when all regions are available.");
  if (!absent.empty() && round::is_gated(r.plan) && !record.ballots.empty()) {
    out.next.push_back(suggest_inspection(record, "See which release each region runs and has voted for"));
  }
  for (const PartyName& party : absent) {
    if (out.next.size() < kCommandsPerKind && may_be_down(record, party)) {
      out.next.push_back(suggest_excuse(record, party));
    }
  }
  return out;
}

// Rejected reports will close the gate, if they have not already.
Cause with_rejections(const round::Record& record, Cause cause) {
  std::set<PartyName> parties;
  for (const auto& [party, rejection] : record.gate.rejected) {
    if (!record.gate.exempt.contains(party)) parties.insert(party);
  }
  if (parties.empty() || cause.attention == Attention::kNeedsSomebody) return cause;
  cause.attention = Attention::kNeedsSomebody;
  cause.add("Sidecar reports from " + names_of(parties) + " are being rejected.");
  std::ranges::rotate(cause.sentences, cause.sentences.end() - 1);  // only this needs an operator
  cause.add("Check the sidecars' token and the daemon's log.");
  return cause;
}

}  // namespace

void Cause::add(const std::string& sentence) {
  append_item(text, " ", sentences.emplace_back(escape_controls(sentence)));
}

void Cause::add(const Cause& later) {
  append_item(text, " ", later.text);
  sentences.insert(sentences.end(), later.sentences.begin(), later.sentences.end());
}

void Cause::add(const std::string& summary, const std::vector<std::string>& clauses) {
  add(with_stop(summary + ": " + join_text(clauses, "; ")));
  if (clauses.size() == 1) return;
  sentences.back() = escape_controls(summary + ".");
  for (const std::string& clause : clauses) {
    sentences.push_back(escape_controls(with_stop(to_upper(clause.front()) + clause.substr(1))));
  }
}

void Cause::add_background(const std::string& sentence) {
  const bool keeps_headline = attention == Attention::kNeedsSomebody && !sentences.empty();
  text = *sentences.insert(sentences.begin() + (keeps_headline ? 1 : 0), escape_controls(sentence)) + " " + text;
}

PartyName ran_by(const round::Round& r) {
  if (r.last_run && !r.last_run->party.empty()) return r.last_run->party;
  return r.outcome ? r.outcome->applier : PartyName{};
}

Cause with_failure(const round::Record& record, Cause cause) {
  if (round::holder(record) != nullptr) return cause;
  const round::StepFailure* failure = round::unresolved_failure(record);
  if (failure == nullptr) return without_resolved_failure(record, std::move(cause));
  if (failure->round == cause.round) return cause;
  Cause out = failed(record, *failure);
  const round::Round* shown = round_of(record, cause);
  const bool only_lacks_retry = shown != nullptr && shown->state == State::kGathering &&
                                round::has_step(shown->plan, failure->step) &&
                                round::ready_steps(record, *shown, record.now) > 0;
  if (cause.attention == Attention::kQuiet || only_lacks_retry) return out;
  const bool is_retry =
      shown != nullptr && shown->state != State::kFailed && (corrects(*shown, *failure) || repeats(*shown, *failure));
  if (is_retry) return retried(record, *shown, *failure, std::move(cause));
  out.add(cause);
  out.next = std::move(cause.next);
  return out;
}

const round::Round* foremost(const round::Record& record) {
  if (const round::Round* holds = round::holder(record)) return holds;
  const round::Round* shown = nullptr;
  std::size_t most = 0;
  const auto ended_badly = [&](const round::Round& r) {  // the failure matters more than the votes that survived it
    const auto failed_before = [&](const round::Round& other) {
      if (other.state != State::kFailed || !other.last_run || other.ended_at < r.opened_at) return false;
      return other.hash == r.hash || proper_suffix_at(other.plan, r.plan).has_value();
    };
    return std::ranges::any_of(record.rounds, failed_before) || (record.past && failed_before(*record.past));
  };
  for (const round::Round& r : record.rounds) {
    if (r.state != State::kGathering) continue;
    if (std::ranges::none_of(r.members, round::is_present) && ended_badly(r)) continue;
    const std::size_t here = round::counted(record, r).size();
    if (shown != nullptr && here < most) continue;
    shown = &r;
    most = here;
  }
  if (shown != nullptr) return shown;
  if (record.past) shown = &*record.past;
  for (const round::Round& r : record.rounds) {
    if (round::is_final(r.state) && (shown == nullptr || round::says_more(r, *shown))) shown = &r;
  }
  return shown;
}

Cause cause_of(const round::Record& record, const round::Round& r) {
  Cause out;
  switch (r.state) {
    case State::kGathering:
      out = with_rollbacks(record, gathering_cause(record, r));
      break;
    case State::kElected:
    case State::kApplying:
      out = working(record, r);
      break;
    case State::kRecovering:
      out = recovering(r);
      break;
    case State::kIndeterminate:
      out = indeterminate(record, r);
      break;
    case State::kFailed:
      out = failed(record, r);
      break;
    case State::kSucceeded:
      out = succeeded(record, r);
      break;
    case State::kExpired:
      out = expired(record, r);
      break;
    case State::kDissolved:
      out = dissolved(record, r);
      break;
    case State::kSuperseded:
      out.since = r.ended_at;
      if (round::was_stopped(r) && *r.remaining_from < r.plan.steps.size()) {
        out.add("Stopped before " + step_called(record, r, r.plan.steps[*r.remaining_from].id) +
                ", which stays pending.");
        break;
      }
      out.add(r.prefix > 0 && r.prefix <= r.plan.steps.size()
                  ? "Superseded: only the migrations up to " + step_called(record, r, r.plan.steps[r.prefix - 1].id) +
                        " can be applied now."
                  : "Superseded: its regions continued with a different plan or quorum.");
      break;
  }
  if (out.here.empty() && r.state != State::kExpired && r.state != State::kGathering) {
    std::set<PartyName> here;
    for (const round::Member& member : r.members) {
      if (member.standing == round::Standing::kLive) here.insert(member.party);
    }
    out.here.assign(here.begin(), here.end());
  }
  out.round = r.id;
  out.state = r.state;
  return out;
}

Cause cause_of(const round::Record& record, bool frozen) {
  Cause out;
  if (frozen) {
    out.attention = Attention::kNeedsSomebody;
    out.add("Frozen: the target's record is damaged, was written by a newer syzygyd, or violates an invariant.");
    out.next.push_back({"journalctl -u syzygyd | grep frozen", "Read the details in the daemon's log"});
    return out;
  }
  if (record.resync) {
    out.attention = Attention::kWaits;
    out.add(with_stop("Resynchronising; no migration runs until that ends: " + record.resync->why));
    out.since = record.resync->since;
    out.label = "Resynchronising";  // the last round that the store has may be long outdated
    return with_store_loss(record, std::move(out));
  }
  if (record.archived) {
    out.add("Archived.");
    return out;
  }
  if (const round::Round* r = foremost(record)) {
    // The database was recreated, so the outcome in the previous one is irrelevant.
    const bool gone = record.past && r == &*record.past && r->state == State::kSuperseded;
    if (!gone) return with_release_state(record, with_rejections(record, with_failure(record, cause_of(record, *r))));
  }
  const auto last = std::ranges::max_element(record.visits, {}, [](const auto& visit) { return visit.second.at; });
  out.add("Idle" +
          (last == record.visits.end() ? "" : "; the last call, from " + last->first.value + ", had nothing pending") +
          ".");
  return with_release_state(record, with_rejections(record, with_failure(record, std::move(out))));
}

}  // namespace syzygy::api
