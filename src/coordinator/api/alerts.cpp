#include "api/alerts.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "api/cause_text.h"
#include "api/release_status.h"
#include "base/name.h"
#include "base/step_order.h"
#include "round/election.h"
#include "round/failures.h"
#include "round/gate.h"
#include "round/pause.h"
#include "round/rules.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

// Earlier than every deadline: at this time, an expired vote is still current and a hold has not ended.
constexpr Instant kBeforeAllDeadlines{};

constexpr char kStoreLossText[] =
    "The daemon's store was lost or restored, so a pause and other settings of the release gate may be gone.";

bool has_live_vote(const round::Round& r) {
  return std::ranges::any_of(r.members, [](const round::Member& member) {
    return member.standing == round::Standing::kLive && member.vote_until != Instant{};
  });
}

class AlertFinder {
 public:
  AlertFinder(const round::Record& record, Duration delay) : record_(record), delay_(delay) {}

  std::vector<Alert> find() && {
    for (const round::Round& r : record_.rounds) {
      if (r.state == round::State::kGathering) check_gathering(r);
    }
    if (!record_.archived && !record_.ballots.empty()) check_votes();
    for (const auto& [party, rejection] : record_.gate.rejected) {
      if (record_.gate.exempt.contains(party)) continue;
      const std::string occurrence = in_target(party.value + "/" + std::to_string(rejection.since.ms));
      add(Alert::Kind::kRejected, occurrence, rejection.since).parties = {party};
    }
    if (const auto broken = incompatible_releases(record_); !broken.empty() && !record_.archived) {
      const Instant since = std::ranges::min(broken, {}, &IncompatibleRelease::since).since;
      add(Alert::Kind::kIncompatible, in_target(std::to_string(since.ms)), since);
    }
    if (!record_.archived) check_failure();
    if (const Instant at = record_.annex.store_lost_at; has_lost_store(record_)) {
      add(Alert::Kind::kStoreLost, in_target(std::to_string(at.ms)), at);
    }
    return std::move(alerts_);
  }

 private:
  struct PendingStep {
    round::StepKey key;
    std::vector<const round::Ballot*> ballots;  // that contain it: current or expired, but not ended on purpose
  };

  [[nodiscard]] std::string in_target(const std::string& what) const { return record_.target.value + "/" + what; }

  [[nodiscard]] bool has(Alert::Kind kind) const {
    return std::ranges::find(alerts_, kind, &Alert::kind) != alerts_.end();
  }

  Alert& add(Alert::Kind kind, std::string occurrence, Instant since, Duration delay = Duration{0}) {
    Alert& alert = alerts_.emplace_back();
    alert.kind = kind;
    alert.occurrence = std::move(occurrence);
    alert.since = since;
    alert.from = since + delay;
    return alert;
  }

  void check_failure() {
    if (const round::StepFailure* failure = round::unresolved_failure(record_)) {
      add(Alert::Kind::kFailed, failure->round.value, failure->at).step = failure->step.id;
      return;
    }
    // Only its round shows the failure of an opaque plan, or one that was stored without Annex::failures.
    const round::Round* shown = foremost(record_);
    if (shown == nullptr || shown->state != round::State::kFailed) return;
    const auto retries = [&](const round::Round& r) { return !round::is_final(r.state) && r.hash == shown->hash; };
    if (!shown->sever && std::ranges::any_of(record_.rounds, retries)) {
      add(Alert::Kind::kFailed, shown->id.value, shown->ended_at).step = shown->outcome->failed_step;
    }
  }

  [[nodiscard]] Duration applier_delay(const round::Round& r) const {
    const bool is_scheduled = round::takes_ballots(r.plan) && delay_ >= kDefaultPatience;
    return is_scheduled ? std::max(delay_, kScheduleRunsWithin) : delay_;
  }

  void check_gathering(const round::Round& r) {
    const bool gated = round::is_gated(r.plan);
    const std::size_t voted = round::voted_steps(record_, r);
    const round::GateView gate = voted > 0 ? round::look_at_gate(record_, r, record_.now) : round::GateView{};
    const bool at_gate = gate.shut && gate.step < voted;
    const bool deliberate = (gated && round::is_paused(record_, r)) || (at_gate && gate.on_hold(record_.gate.mode));
    if (!deliberate) check_waiters(r);
    if (round::holder(record_) != nullptr) return;

    // Overlapping releases put one step into several rounds, so only the oldest round is reported as stuck.
    if (voted == 0) {
      if (has_conflict(r) && !has(Alert::Kind::kConflict)) {
        add(Alert::Kind::kConflict, r.id.value + "/conflict", record_.now, delay_).round = r.id;
      }
    } else if (round::first_applier(record_, r, record_.now) == nullptr &&
               round::ready_steps(record_, r, record_.now) > 0) {
      if (!record_.resync && !has(Alert::Kind::kNoApplier)) {
        add(Alert::Kind::kNoApplier, r.id.value + "/ready", record_.now, applier_delay(r)).round = r.id;
      }
    } else if (at_gate && !deliberate && gate.needs_action()) {
      add(Alert::Kind::kGateClosed, r.id.value, record_.now).round = r.id;
    }
  }

  void check_waiters(const round::Round& r) {
    std::optional<Instant> since;
    for (const round::Member& member : r.members) {
      if (round::is_present(member)) since = std::min(since.value_or(member.joined_at), member.joined_at);
    }
    if (since) add(Alert::Kind::kWaiting, r.id.value, *since, delay_).round = r.id;
  }

  [[nodiscard]] bool has_conflict(const round::Round& r) const {
    return !r.diverged.empty() && has_live_vote(r) &&
           std::ranges::any_of(record_.rounds, [&](const round::Round& other) {
             return r.diverged.contains(other.id) && has_live_vote(other);
           });
  }

  void check_votes() {
    const round::Round* holder = round::holder(record_);
    if (holder != nullptr && round::is_gated(holder->plan)) return;
    const std::vector<PendingStep> pending = pending_steps();
    check_expiry(pending);
    for (const round::Round& r : record_.rounds) check_plan_votes(r);
    // Steps are applied in order, so a later one may be waiting for the hold of the first.
    for (const PendingStep& step : pending) {
      if (const std::optional<Instant> due = due_at(step)) {
        const std::string occurrence = in_target(step.key.id.value + "/" + step.key.checksum);
        Alert& alert = add(Alert::Kind::kOverdue, occurrence, *due, kOverdueAfter);
        alert.step = step.key.id;
        if (const round::Round* r = gathering_for(step.key)) alert.round = r->id;
        break;
      }
    }
  }

  // The gated steps that are not applied and that a party has voted for, in order.
  [[nodiscard]] std::vector<PendingStep> pending_steps() const {
    const round::ReleaseCatalog& catalog = *record_.catalog;
    const std::set<round::StepKey> planned = planned_steps();
    std::vector<PendingStep> pending;
    for (const auto& [key, entry] : catalog.steps) {
      if (entry.applied || entry.stage == Stage::kPreDeploy || catalog.is_applied(key.id)) continue;
      // Without the history, only a plan shows that a step is pending. A database may never run one below a baseline.
      const bool in_plan = planned.contains(key);
      if (!in_plan && !catalog.has_history) continue;
      PendingStep step{key, {}};
      for (const auto& [party, ballot] : record_.ballots) {
        const StepId& floor = ballot.steps.floor;
        const bool below_floor = !floor.empty() && compare_ids(key.id.value, floor.value) <= 0;
        if (record_.excuses.contains(party) || (below_floor && !in_plan)) continue;
        if (round::supports(catalog, ballot, key, kBeforeAllDeadlines)) step.ballots.push_back(&ballot);
      }
      if (!step.ballots.empty()) pending.push_back(std::move(step));
    }
    return pending;
  }

  [[nodiscard]] std::set<round::StepKey> planned_steps() const {
    std::set<round::StepKey> keys;
    const auto add_plan = [&](const round::Round& r) {
      if (r.state == round::State::kSucceeded || !round::takes_ballots(r.plan)) return;
      for (const Step& step : r.plan.steps) keys.insert(round::key_of(step));
    };
    for (const round::Round& r : record_.rounds) add_plan(r);
    if (record_.past) add_plan(*record_.past);
    return keys;
  }

  // The oldest gathering round that would apply the step.
  [[nodiscard]] const round::Round* gathering_for(const round::StepKey& key) const {
    const auto found = std::ranges::find_if(record_.rounds, [&](const round::Round& r) {
      return r.state == round::State::kGathering && round::takes_ballots(r.plan) &&
             std::ranges::any_of(r.plan.steps, [&](const Step& step) { return round::key_of(step) == key; });
    });
    return found == record_.rounds.end() ? nullptr : &*found;
  }

  // The first expiry that leaves the step with fewer votes than its quorum.
  [[nodiscard]] Instant loses_votes_at(const PendingStep& step) const {
    std::vector<Instant> ends;
    std::size_t needed = 1;
    for (const round::Ballot* ballot : step.ballots) {
      ends.push_back(ballot->voter.vote_until);
      needed = std::max<std::size_t>(needed, round::effective_quorum(record_, ballot->asked).parties);
    }
    std::ranges::sort(ends, std::greater{});
    return ends[std::min(needed, ends.size()) - 1];
  }

  void check_expiry(const std::vector<PendingStep>& pending) {
    const auto first = std::ranges::min_element(pending, {}, [&](const PendingStep& s) { return loses_votes_at(s); });
    if (first == pending.end()) return;
    const Instant at = loses_votes_at(*first);
    const std::string occurrence = in_target("expired/" + first->key.id.value + "/" + std::to_string(at.ms));
    Alert& alert = add(Alert::Kind::kVotesExpired, occurrence, at);
    alert.step = first->key.id;
    for (const round::Ballot* ballot : first->ballots) {
      if (ballot->voter.vote_until <= std::max(at, record_.now)) alert.parties.push_back(ballot->voter.party);
    }
  }

  // A vote for a plan that takes no ballots, such as an opaque one, is known only while its round is.
  void check_plan_votes(const round::Round& r) {
    const bool open = r.state == round::State::kGathering || r.state == round::State::kExpired;
    if (!open || round::takes_ballots(r.plan) || round::quorum_complete(record_, r)) return;
    std::set<PartyName> parties;
    Instant at = record_.now;
    for (const round::Member& member : r.members) {
      if (member.standing != round::Standing::kLapsed || member.vote_until == Instant{}) continue;
      const auto ballot = record_.ballots.find(member.party);
      if (ballot == record_.ballots.end() || ballot->second.is_current(record_.now)) continue;
      parties.insert(member.party);
      at = std::min(at, member.vote_until);
    }
    if (parties.empty()) return;
    Alert& alert = add(Alert::Kind::kVotesExpired, r.id.value + "/expired", at);
    alert.round = r.id;
    alert.parties.assign(parties.begin(), parties.end());
  }

  // When the step's hold ends or, if that has not started, would have ended. nullopt: no current vote contains it.
  [[nodiscard]] std::optional<Instant> due_at(const PendingStep& step) const {
    std::optional<Instant> first_vote;
    Duration hold{0};
    for (const round::Ballot* ballot : step.ballots) {
      if (!ballot->is_current(record_.now)) continue;
      const Instant since = round::supported_since(*record_.catalog, *ballot, step.key);
      first_vote = std::min(first_vote.value_or(since), since);
      hold = std::max(hold, ballot->voter.hold);
    }
    if (!first_vote) return std::nullopt;
    Instant due = *first_vote + hold;
    if (const round::Round* r = gathering_for(step.key)) {
      const round::GateView gate = round::look_at_gate(record_, *r, kBeforeAllDeadlines);
      const bool started = gate.step < round::voted_steps(record_, *r) &&
                           (record_.gate.mode != round::GateMode::kEnforce || !gate.needs_action());
      // A periodic job on an old image would otherwise postpone the alert for ever.
      if (started && gate.hold_ends)
        due = std::max(due, round::has_old_code_returned(gate) ? gate.voted_at + hold : *gate.hold_ends);
      return due;
    }
    // While the processes of a round move on to a prefix of its plan or to the rest, no round shows the hold.
    for (const round::Round& r : record_.rounds) {
      const bool moves_on = r.state == round::State::kSuperseded || r.state == round::State::kSucceeded;
      if (moves_on && round::is_gated(r.plan)) due = std::max(due, r.ended_at);
    }
    return due;
  }

  const round::Record& record_;
  const Duration delay_;
  std::vector<Alert> alerts_;
};

}  // namespace

std::vector<Alert> alerts_of(const round::Record& record, Duration delay, std::span<const Alert> before) {
  std::vector<Alert> alerts = AlertFinder(record, delay).find();
  for (Alert& alert : alerts) {
    const bool start_is_known = !alert.is_stuck() && alert.kind != Alert::Kind::kIncompatible;
    if (start_is_known || alert.since > record.now) continue;
    const auto earlier = std::ranges::find_if(before, [&](const Alert& old) {
      return old.kind == alert.kind && old.round == alert.round && old.step == alert.step && old.since <= record.now;
    });
    if (earlier == before.end()) continue;
    alert.occurrence = earlier->occurrence;
    alert.since = earlier->since;
    alert.from = earlier->from;
  }
  return alerts;
}

bool has_lost_store(const round::Record& record) {
  const Instant at = record.annex.store_lost_at;
  return at != Instant{} && record.now < at + kStoreLossLasts && !record.archived;
}

Cause with_store_loss(const round::Record& record, Cause cause) {
  if (has_lost_store(record)) cause.sentences.emplace_back(kStoreLossText);
  return cause;
}

Cause explain(const round::Record& record, const Alert& alert) {
  const auto r = std::ranges::find(record.rounds, alert.round, &round::Round::id);
  const bool has_round = r != record.rounds.end();
  Cause out;
  if (has_round && alert.kind != Alert::Kind::kVotesExpired) out = with_failure(record, cause_of(record, *r));
  if (alert.kind == Alert::Kind::kVotesExpired) {
    const bool one = alert.parties.size() == 1;
    out.add((one ? "The vote of " : "The votes of ") + names_of(alert.parties) + " expired while " +
            (alert.step.empty() ? std::string("the plan") : "migration " + alert.step.value) + " was pending.");
    out.add(std::string("To vote again, run the pipeline in ") + (one ? "that region." : "those regions."));
  } else if (alert.kind == Alert::Kind::kOverdue) {
    const Cause of_round = std::exchange(out, {});
    out.next = of_round.next;
    out.add("Post-deploy migration " + (has_round ? step_called(record, *r, alert.step) : alert.step.value) +
            " has been pending for more than " + std::to_string(kOverdueAfter.count()) +
            " days, not counting its hold.");
    if (has_round) {
      out.add(of_round);
    } else {
      out.add("Run the post-deploy pipeline again.");
    }
  } else if (alert.kind == Alert::Kind::kRejected) {
    out.add("Sidecar reports from " + names_of(alert.parties) +
            " are being rejected, so the release gate cannot tell what is running there. Check the sidecars' token; "
            "their log has the reason.");
  } else if (alert.kind == Alert::Kind::kIncompatible) {
    out = incompatibility_cause(record).value_or(Cause{});
  } else if (alert.kind == Alert::Kind::kFailed) {
    out = cause_of(record);
  } else if (alert.kind == Alert::Kind::kStoreLost) {
    out.add(kStoreLossText);
    if (record.gate.paused) out.add("Post-deploy migrations that rest on votes wait until an operator resumes them.");
    out.add("If they were paused, or one was reverted, pause them again now.");
    out.next.push_back(suggest_gate_change(record, {"gate", "--pause"}, "Pause post-deploy migrations"));
    if (record.gate.paused) out.next.push_back(suggest_resume(record));
  }
  if (out.next.empty() && (!has_round || alert.kind == Alert::Kind::kVotesExpired)) {
    out.next.push_back(suggest_inspection(record, "See which release each region runs and has voted for"));
  }
  return out;
}

}  // namespace syzygy::api
