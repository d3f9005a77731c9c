#include "round/vote_terms.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "round/gate.h"
#include "round/reused_names.h"
#include "round/support.h"

namespace syzygy::round {
namespace {

// Alerts are recomputed on events, so a vote that keeps being renewed needs one this often.
constexpr Duration kRenewalNotedEvery = std::chrono::days{1};

enum class Fit : std::uint8_t { kHasStep, kLacksStep, kIgnored };

// A release that is declared compatible, such as another service, says nothing about the application.
Fit fit_of(const Record& record, const StepOfPlan& at, const ReleaseName& name, Instant since) {
  const ReleaseName release = release_at(record, name, since);
  if (breaks(record, at.plan, at.step, at.named, release)) return Fit::kLacksStep;
  const Release* known = record.catalog->find(release);
  const bool has_step =
      at.named.contains(release) || (known != nullptr && record.catalog->contains(known->steps, key_of(at.step)));
  return has_step ? Fit::kHasStep : Fit::kIgnored;
}

struct Instances {
  const Presence* oldest_lacking = nullptr;
  bool has_step = false;   // a live one
  Instant has_step_until;  // the latest end of a lease of one that has the step
};

Instances instances_in(const Record& record, const PartyName& party, const StepOfPlan& at) {
  Instances found;
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    if (presence.party != party) continue;
    const Fit fit = fit_of(record, at, presence.release, presence.since);
    if (fit == Fit::kHasStep && !presence.silent) found.has_step = true;
    if (fit == Fit::kHasStep) found.has_step_until = std::max(found.has_step_until, presence.lease_until);
    if (fit == Fit::kLacksStep && (found.oldest_lacking == nullptr || presence.since < found.oldest_lacking->since)) {
      found.oldest_lacking = &presence;
    }
  }
  return found;
}

// The last to stop that the gate does not ignore, if it lacks the step.
const PastRun* last_if_lacking(const Record& record, const PartyName& party, const StepOfPlan& at) {
  const auto runs = record.annex.past_runs.find(party);
  if (runs == record.annex.past_runs.end()) return nullptr;
  for (const PastRun& run : runs->second | std::views::reverse) {
    const Fit fit = fit_of(record, at, run.release, run.since);
    if (fit != Fit::kIgnored) return fit == Fit::kLacksStep ? &run : nullptr;
  }
  return nullptr;
}

// An instance that fell silent after `ended` has run alone.
bool is_idle(const Record& record, const PartyName& party, const StepOfPlan& at, Instant ended) {
  const Instances running = instances_in(record, party, at);
  return running.oldest_lacking == nullptr && !running.has_step && running.has_step_until <= ended;
}

bool may_suspend(const Record& record, const Member& voter, const StepOfPlan& at) {
  return is_forward(at.plan) && terms_of(record, voter.party) != nullptr;
}

const PastRun* last_run_if_suspending(const Record& record, const Member& voter, const StepOfPlan& at) {
  const PastRun* run = may_suspend(record, voter, at) ? last_if_lacking(record, voter.party, at) : nullptr;
  if (run == nullptr) return nullptr;
  const bool outlasted_vote = at.plan.opaque ? !voter.release.empty() && run->vote_release == voter.release
                                             : record.catalog->contains(run->voted, key_of(at.step));
  return outlasted_vote && is_idle(record, voter.party, at, run->ended) ? run : nullptr;
}

const PastRun* lone_run(const Record& record, const PartyName& party, const StepOfPlan& at) {
  const auto deployer = record.annex.deployers.find(party);
  if (deployer == record.annex.deployers.end() || !takes_ballots(at.plan)) return nullptr;
  const VoteTerms* terms = terms_of(record, party);
  for (const PastRun& run : deployer->second.alone) {
    // A stored list may have entries from before the last such vote.
    const bool deployed_since = terms != nullptr && terms->deployed_at > run.ended;
    if (!deployed_since && fit_of(record, at, run.release, run.since) == Fit::kLacksStep) return &run;
  }
  return nullptr;
}

// Whether the ballot is for anything that is pending, and `release` has all of that.
bool is_backed_by(const Record& record, const Ballot& ballot, const ReleaseName& release) {
  const ReleaseCatalog& catalog = *record.catalog;
  const Release* known = catalog.find(release);
  bool any = false;
  for (const auto& [key, entry] : catalog.steps) {
    if (!is_pending_and_gated(catalog, key, entry) || !ballot.steps.lists(entry.number)) continue;
    if (known == nullptr || !catalog.contains(known->steps, key)) return false;
    any = true;
  }
  // An opaque plan is not in the catalog.
  const auto is_its_vote = [&](const Member& member) {
    return member.party == ballot.voter.party && member.release == release && member.vote_until > record.now;
  };
  return any || std::ranges::any_of(record.rounds, [&](const Round& round) {
           return round.state == State::kGathering && std::ranges::any_of(round.members, is_its_vote);
         });
}

}  // namespace

const VoteTerms* terms_of(const Record& record, const PartyName& party) {
  const auto ballot = record.ballots.find(party);
  const auto terms = record.annex.terms.find(party);
  if (ballot == record.ballots.end() || terms == record.annex.terms.end()) return nullptr;
  return terms->second.order == ballot->second.voter.order ? &terms->second : nullptr;
}

void set_terms(Record& record, const PartyName& party, const std::optional<VoteTerms>& before, AskedTerms asked) {
  std::erase_if(record.annex.terms, [&](const auto& entry) { return !record.ballots.contains(entry.first); });
  VoteTerms& terms = record.annex.terms[party] = before.value_or(VoteTerms{0, record.now, std::nullopt, false});
  terms.order = record.ballots.at(party).voter.order;
  terms.renews = asked.renews;
  if (!asked.deployed) return;
  terms.deployed_at = record.now;
  if (const auto deployer = record.annex.deployers.find(party); deployer != record.annex.deployers.end()) {
    deployer->second.alone.clear();
  }
  const auto runs = record.annex.past_runs.find(party);
  if (runs == record.annex.past_runs.end()) return;
  for (PastRun& run : runs->second) run = {run.release, run.since, run.ended, {}, {}};
}

Instant last_seen(const Draft& draft, const Presence& presence) {
  return presence.silent ? presence.lease_until - draft.settings.presence_lease : draft.now;
}

void note_past_run(Draft& draft, const Presence& presence, bool overridden) {
  Record& record = draft.record;
  // The end of a silent instance may be confirmed long after other instances have come and gone.
  const Instant ended = last_seen(draft, presence);
  PastRun run{presence.release, presence.since, ended, {}, {}};
  const VoteTerms* terms = terms_of(record, presence.party);
  if (terms != nullptr && !overridden && terms->deployed_at.value_or(ended) <= ended) {
    const Ballot& ballot = record.ballots.at(presence.party);
    run.vote_release = ballot.voter.release;
    run.voted = ballot.steps;
  }
  std::vector<PastRun>& runs = record.annex.past_runs[presence.party];
  const auto earlier = std::ranges::find(runs, run.release, &PastRun::release);
  if (earlier != runs.end() && earlier->ended > ended) return;
  if (earlier != runs.end()) runs.erase(earlier);
  runs.insert(std::ranges::upper_bound(runs, ended, {}, &PastRun::ended), std::move(run));
  if (runs.size() > kPastRunsMax) runs.erase(runs.begin());
}

void set_vote_expiry(Record& record, Ballot& ballot, Instant until) {
  const Instant before = std::exchange(ballot.voter.vote_until, until);
  for (Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    for (Member& member : round.members) {
      if (member.party == ballot.voter.party && member.vote_until == before) member.vote_until = until;
    }
  }
}

void renew_vote(Draft& draft, const PartyName& party, const ReleaseName& release) {
  Record& record = draft.record;
  const VoteTerms* terms = terms_of(record, party);
  if (terms == nullptr || !terms->renews) return;
  Ballot& ballot = record.ballots.at(party);
  const Instant until = draft.now + draft.settings.vote_default;
  if (!ballot.is_current(draft.now) || ballot.voter.vote_until >= until || !is_backed_by(record, ballot, release))
    return;
  const Instant before = ballot.voter.vote_until;
  set_vote_expiry(record, ballot, until);
  if (before.ms / kRenewalNotedEvery.count() == until.ms / kRenewalNotedEvery.count()) return;
  Event& event = draft.note(EventKind::kVoteStands);
  event.party = party;
  event.text = "renewed its vote, because release " + release.value + " is running";
}

std::optional<Suspension> suspension_of(const Record& record, const Member& voter, const StepOfPlan& at) {
  if (const PastRun* run = last_run_if_suspending(record, voter, at)) return Suspension{run, true};
  if (const PastRun* run = lone_run(record, voter.party, at)) return Suspension{run, false};
  return std::nullopt;
}

ReleaseName suspending_release(const Record& record, const Member& voter, const StepOfPlan& at) {
  if (const auto suspension = suspension_of(record, voter, at)) return suspension->run->release;
  if (!may_suspend(record, voter, at)) return {};
  const Instances running = instances_in(record, voter.party, at);
  if (running.oldest_lacking == nullptr) return {};
  const Instant old_since = running.oldest_lacking->since;
  const Ballot& ballot = record.ballots.at(voter.party);
  const bool voted_beside = old_since <= ballot.voter.joined_at;
  // An earlier release's --deployed confirms nothing about this step.
  const Instant confirms_from = std::max(old_since, supported_since(*record.catalog, ballot, key_of(at.step)));
  const std::optional<Instant> deployed_at = terms_of(record, voter.party)->deployed_at;
  const bool is_unconfirmed = voted_beside && (!deployed_at || *deployed_at < confirms_from);
  return !running.has_step || is_unconfirmed ? running.oldest_lacking->release : ReleaseName{};
}

}  // namespace syzygy::round
