#include "round/gate.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "base/join.h"
#include "base/release_name.h"
#include "round/declarations.h"
#include "round/pause.h"
#include "round/reused_names.h"
#include "round/step_state.h"
#include "round/support.h"
#include "round/vote_terms.h"

namespace syzygy::round {
namespace {

bool is_declared_compatible(const ReleaseGate& gate, const ReleaseName& release, const Step& step) {
  return std::ranges::any_of(gate.compatible, [&](const auto& entry) {
    return matches_release(entry.first, release) &&
           (entry.second.all_steps || entry.second.steps.contains(tag_of(step)));
  });
}

// Evaluates the steps of one round. The instances are grouped once, so a step costs time per release, not per instance.
class Evaluator {
 public:
  Evaluator(const Record& record, const Round& round, Instant now)
      : record_(record),
        gate_(record.gate),
        round_(round),
        now_(now),
        support_(record, round),
        named_(named_releases(record, round)) {
    for (const auto& [instance, presence] : gate_.presences.all()) {
      const bool overridden = gate_.opened && gate_.opened->instances.contains(instance);
      Running& sum = groups_[{presence.party, presence.release, release_of(record, presence), overridden}];
      (presence.silent ? sum.silent : sum.live) += 1;
    }
  }

  [[nodiscard]] GateView view(std::size_t index) const {
    const Step& step = round_.plan.steps[index];
    const std::vector<Support::Backer> backers = support_.of(index);
    const Override* opened = override_for(step);
    const Instant last_user_ended = last_end(step);
    GateView view;
    view.step = index;
    view.overridden = opened != nullptr;
    view.paused = is_paused(record_, round_);
    for (const ReleaseName& release : named_) {
      if (!breaks(step, release)) view.tolerates.insert(release);
    }
    view.sees_old_code = last_user_ended != Instant{};
    add_instances(step, opened, view);
    add_unobserved_parties(backers, opened, view);
    view.unconfirmed = !view.sees_old_code && needs_confirmation(step, backers, opened);
    view.stale_backfill = stale_backfill(step);
    view.unheard = unheard(opened);
    add_suspended_votes(step, backers, view);
    add_hold(backers, last_user_ended, opened, view);
    view.opens_at = view.hold_ends;
    if (view.unheard != Unheard::kNo) view.opens_at = std::max(view.hold_ends.value_or(Instant{}), gate_.unsure_until);
    // Clients and operators ask for a hold or a pause explicitly, so these apply in every mode.
    view.shut = gate_.mode == GateMode::kEnforce ? !view.clear() : view.paused || view.hold_ends.has_value();
    return view;
  }

 private:
  using Backers = std::span<const Support::Backer>;

  // The operator's override, if it covers the step. It lifts only what closed the gate when it was given.
  [[nodiscard]] const Override* override_for(const Step& step) const {
    return gate_.opened && gate_.opened->waiver.steps.contains(tag_of(step)) ? &*gate_.opened : nullptr;
  }

  [[nodiscard]] bool breaks(const Step& step, const ReleaseName& release) const {
    return round::breaks(record_, round_.plan, step, named_, release);
  }

  // Whether an operator has confirmed that old code that never reported has stopped.
  [[nodiscard]] bool is_confirmed(const Step& step) const {
    return gate_.unreported && gate_.unreported->steps.contains(tag_of(step));
  }

  // Whether the step must not pass on the mere absence of reports, because no operator would read the warning.
  [[nodiscard]] bool needs_confirmation(const Step& step, Backers backers, const Override* opened) const {
    if (round_.state != State::kGathering) return false;  // a late party cannot close the gate again
    if (opened != nullptr || is_confirmed(step)) return false;
    return std::ranges::any_of(backers, [](const auto& backer) { return backer.member->unattended; });
  }

  [[nodiscard]] Unheard unheard(const Override* opened) const {
    const Instant outage_ended = record_.annex.outage_ended;
    if (gate_.unsure_until <= now_) return Unheard::kNo;
    if (opened != nullptr && opened->waiver.at >= outage_ended) return Unheard::kNo;  // given after the outage, if any
    return outage_ended == Instant{} ? Unheard::kNewStore : Unheard::kAfterOutage;
  }

  [[nodiscard]] StepId stale_backfill(const Step& step) const {
    StepId last;
    for (const auto& [tag, backfill] : record_.annex.backfills) {
      if (backfill.holds.contains(tag_of(step))) last = step_of_tag(tag);
    }
    return last;
  }

  // The longest hold that the step's backers asked for, unless it has ended or was overridden.
  void add_hold(Backers backers, Instant last_user_ended, const Override* opened, GateView& view) const {
    Duration hold{0};
    for (const Support::Backer& backer : backers) hold = std::max(hold, backer.member->hold);
    if (hold.count() == 0) return;
    const Step& step = round_.plan.steps[view.step];
    const bool enforced = gate_.mode == GateMode::kEnforce;
    const Instant old_code_ended = enforced ? last_user_ended : Instant{};
    Instant from = old_code_ended;
    if (round_.state == State::kGathering) {  // afterwards, a hold that started at the quorum no longer closes the gate
      const Support::Arrival deciding = support_.deciding(view.step);
      view.voted_at = deciding.at;
      from = std::max(from, decided_at(step, deciding, old_code_ended != Instant{}));
    }
    if (enforced) from = std::max(from, gate_.rejections_ended);  // an unknown instance may have run until then
    if (is_confirmed(step)) from = std::max(from, gate_.unreported->at);
    const bool waived = opened != nullptr && from <= opened->waiver.at;
    if (waived || from + hold <= now_) return;
    view.hold_ends = from + hold;
    if (from == old_code_ended && from > view.voted_at) view.hold_restarted_by = stopped_at(step, from);
  }

  // Where old code has ended, a vote that was stored without terms does not move the start of the hold. Processes
  // that do not vote move it only once (quorum_times.h).
  [[nodiscard]] Instant decided_at(const Step& step, Support::Arrival deciding, bool has_old_code_ended) const {
    const bool counts = deciding.kind == Support::Arrival::Kind::kVote || !has_old_code_ended;
    const auto noted = record_.annex.decided.find(tag_of(step));
    return std::max(counts ? deciding.at : Instant{}, noted == record_.annex.decided.end() ? Instant{} : noted->second);
  }

  [[nodiscard]] Stopped stopped(const PartyName& party, const PastRun& run) const {
    return {party, run.release, run.since, run.ended, release_at(record_, run.release, run.since).empty()};
  }

  // The instance that the step breaks, and whose end was recorded at `when`.
  [[nodiscard]] Stopped stopped_at(const Step& step, Instant when) const {
    const auto gone = std::ranges::find_if(
        gate_.gone, [&](const auto& entry) { return entry.second == when && breaks(step, entry.first); });
    Stopped last{{}, gone->first, {}, {}};
    for (const auto& [party, runs] : record_.annex.past_runs) {
      for (const PastRun& run : runs) {
        const bool is_later = last.party.empty() || run.ended > last.ended;
        if (is_later && release_at(record_, run.release, run.since) == gone->first) last = stopped(party, run);
      }
    }
    last.was_silent = !last.party.empty() && last.ended < when;
    last.ended = when;
    return last;
  }

  void add_suspended_votes(const Step& step, Backers backers, GateView& view) const {
    for (const Support::Backer& backer : backers) {
      const auto suspension = suspension_of(record_, *backer.member, {round_.plan, step, named_});
      if (!suspension) continue;
      view.suspended.emplace_back(stopped(backer.member->party, *suspension->run)).is_last = suspension->is_last;
    }
  }

  // Any instance that the step breaks shows that old code reports, even if the override names it.
  void add_instances(const Step& step, const Override* opened, GateView& view) const {
    for (const auto& [key, sum] : groups_) {
      const auto& [party, name, release, overridden] = key;
      if (!breaks(step, release)) continue;
      view.sees_old_code = true;
      if (overridden && opened != nullptr) continue;
      if (release.empty() || (named_.contains(name) && record_.annex.reused_names.contains(name))) {
        view.reused_names.insert(name);
      }
      if (view.holds.empty() || view.holds.back().party != party || view.holds.back().release != name) {
        view.holds.push_back({party, name});
      }
      view.holds.back().live += sum.live;
      view.holds.back().silent += sum.silent;
    }
  }

  // Adds the parties in which old code could run unseen.
  void add_unobserved_parties(Backers backers, const Override* opened, GateView& view) const {
    const auto must_report = [&](const PartyName& party) {
      return !gate_.exempt.contains(party) && (opened == nullptr || !opened->parties.contains(party));
    };
    for (const Support::Backer& backer : backers) {
      const PartyName& party = backer.member->party;
      const bool blind = !gate_.reporters.empty() && !gate_.reporters.contains(party);
      if (blind && !backer.member->release.empty() && must_report(party)) view.blind.push_back(party);
    }
    for (const auto& [party, rejection] : gate_.rejected) {
      if (!must_report(party)) continue;
      view.rejected.push_back(party);
      const auto address = record_.annex.rejected_from.find(party);
      if (address != record_.annex.rejected_from.end()) view.rejected_from.insert(*address);
    }
  }

  // When the last instance that the step would break ended; 0 if none has.
  [[nodiscard]] Instant last_end(const Step& step) const {
    Instant last;
    for (const auto& [release, when] : gate_.gone) {
      if (when > last && breaks(step, release)) last = when;
    }
    return last;
  }

  const Record& record_;
  const ReleaseGate& gate_;
  const Round& round_;
  const Instant now_;
  const Support support_;
  const std::set<ReleaseName> named_;
  // By party, reported name, release_of() and whether the override names the instance.
  std::map<std::tuple<PartyName, ReleaseName, ReleaseName, bool>, Running> groups_;
};

std::string instances(std::uint32_t count) { return count == 1 ? "1 instance" : std::to_string(count) + " instances"; }

// True if the waiver has no step left.
bool use_up(Waiver& waiver, std::span<const Step> applied) {
  for (const Step& step : applied) waiver.steps.erase(tag_of(step));
  return waiver.steps.empty() && !waiver.all_steps;
}

}  // namespace

std::vector<Running> running(const ReleaseGate& gate) {
  std::map<std::pair<PartyName, ReleaseName>, Running> sums;
  for (const auto& [instance, presence] : gate.presences.all()) {
    Running& sum = sums[{presence.party, presence.release}];
    (presence.silent ? sum.silent : sum.live) += 1;
  }
  std::vector<Running> all;
  all.reserve(sums.size());
  for (auto& [key, sum] : sums) {
    sum.party = key.first;
    sum.release = key.second;
    all.push_back(std::move(sum));
  }
  return all;
}

bool is_gated(const Plan& plan, const Step& step) {
  return plan.opaque ? plan.stage != PlanStage::kPreDeploy : step.stage != Stage::kPreDeploy;
}

bool is_gated(const Plan& plan) {
  return std::ranges::any_of(plan.steps, [&](const Step& step) { return is_gated(plan, step); });
}

bool is_forward(const Plan& plan) {
  return std::ranges::none_of(plan.steps, [](const Step& step) { return step.direction == Direction::kDown; });
}

std::size_t gated_prefix(const Plan& plan, std::size_t length) {
  const auto gated = [&](const Step& step) { return is_gated(plan, step); };
  return length == plan.steps.size() || std::ranges::any_of(std::span(plan.steps).first(length), gated) ? length : 0;
}

ReleaseName release_of(const Record& record, const Presence& presence) {
  return release_at(record, presence.release, presence.since);
}

bool breaks(const Record& record, const Plan& plan, const Step& step, const std::set<ReleaseName>& named,
            const ReleaseName& release) {
  if (is_declared_compatible(record.gate, release, step)) return false;
  const ReleaseCatalog& catalog = *record.catalog;
  const Release* known = plan.opaque ? nullptr : catalog.find(release);
  const bool vouched = named.contains(release);
  if (known == nullptr) return !vouched;
  if (step.direction == Direction::kDown) {
    return catalog.contains_applied(known->steps, step.id) || (!known->exact && !vouched);
  }
  return !catalog.contains(known->steps, key_of(step)) && (known->exact || !vouched);
}

const Step* breaking_step(const Record& record, const Round& elected, const ReleaseName& release) {
  if (elected.tolerates.empty()) return nullptr;
  const auto found = std::ranges::find_if(elected.plan.steps, [&](const Step& step) {
    return is_gated(elected.plan, step) && breaks(record, elected.plan, step, elected.tolerates, release);
  });
  return found == elected.plan.steps.end() ? nullptr : &*found;
}

std::set<ReleaseName> named_releases(const Record& record, const Round& round) {
  if (round.elected_at) return round.tolerates;
  std::set<ReleaseName> names;
  for (const Support::Backer& backer : Support(record, round).of(round.plan.steps.size() - 1)) {
    if (!backer.member->release.empty()) names.insert(backer.member->release);
  }
  return names;
}

GateView look_at_gate(const Record& record, const Round& round, Instant now, std::size_t from) {
  GateView shown;
  if (!is_gated(round.plan)) return shown;
  const Evaluator evaluator(record, round, now);
  for (std::size_t index = from; index < round.plan.steps.size(); ++index) {
    if (!is_gated(round.plan, round.plan.steps[index])) continue;
    GateView view = evaluator.view(index);
    if (view.shut) return view;
    if (shown.clear()) shown = std::move(view);
  }
  return shown;
}

GateView look_at_step(const Record& record, const Round& round, std::size_t index, Instant now) {
  return Evaluator(record, round, now).view(index);
}

bool must_yield(const Record& record, const Round& round, Instant now) {
  const auto index = round.state == State::kApplying ? begun_step(record, round) : std::nullopt;
  if (!index || !is_gated(round.plan, round.plan.steps[*index])) return false;
  const GateView view = look_at_step(record, round, *index, now);
  return view.shut && !view.only_unheard();
}

std::size_t ready_steps(const Record& record, const Round& round, Instant now) {
  const std::size_t voted = voted_steps(record, round);
  if (voted == 0) return 0;
  const GateView view = look_at_gate(record, round, now);
  if (!view.shut) return voted;
  return takes_ballots(round.plan) ? gated_prefix(round.plan, std::min(voted, view.step)) : 0;
}

std::vector<std::string> obstacles_of(const GateView& view) {
  constexpr std::size_t kNamedMax = 4;
  std::vector<std::string> clauses;
  const auto add = [&](std::string clause) { clauses.push_back(std::move(clause)); };
  const auto first = [&](const auto& list) { return std::span(list).first(std::min(list.size(), kNamedMax)); };
  if (view.paused) add("post-deploy migrations are paused");
  for (const Running& one : first(view.holds)) {
    const std::string what = " of " + abbreviated(one.release) + " in " + one.party.value;
    if (one.live > 0) add(instances(one.live) + what + (one.live == 1 ? " is" : " are") + " running");
    if (one.silent > 0) add(instances(one.silent) + what + " stopped reporting and may still be running");
  }
  if (view.holds.size() > kNamedMax) add("and " + std::to_string(view.holds.size() - kNamedMax) + " more");
  if (!view.reused_names.empty()) {
    add("the name " + abbreviated(*view.reused_names.begin()) + " has been used for images with different migrations");
  }
  for (const Stopped& last : first(view.suspended)) {
    add("the vote of " + last.party.value + " is suspended, because " + release_text(last) + " ran there " +
        (last.is_last ? "last" : "alone"));
  }
  for (const PartyName& party : first(view.rejected)) {
    const auto address = view.rejected_from.find(party);
    add(rejection_text(party, address == view.rejected_from.end() ? "" : address->second));
  }
  if (!view.stale_backfill.empty()) {
    add("a release without backfill " + view.stale_backfill.value +
        " has run since the backfill began, and may have written rows that it missed");
  }
  for (const PartyName& party : first(view.blind)) add("no instance in " + party.value + " has ever reported");
  if (clauses.empty() && view.unheard != Unheard::kNo) {
    const bool outage = view.unheard == Unheard::kAfterOutage;
    add(std::string(outage ? "the daemon or its store was unavailable" : "the daemon's store is new") +
        ", and the instances have not had time to report");
  }
  if (view.unconfirmed)
    add("no earlier release has reported, so old code may be running without syzygy run or a sidecar");
  if (clauses.empty() && view.hold_ends) add("the hold has not ended");
  return clauses;
}

std::string why_not_clear(const GateView& view) { return join_text(obstacles_of(view), "; "); }

std::string release_text(const Stopped& stopped) {
  if (stopped.release.empty()) return "an unknown release";
  return (stopped.reused_name ? "an image with different migrations named " : "") + abbreviated(stopped.release);
}

std::string rejection_text(const PartyName& party, const std::string& address) {
  return "sidecar reports from " + party.value + " are being rejected" +
         (address.empty() ? "" : " (caller " + address + ")");
}

std::string tag_of(const StepKey& up) { return "+" + up.id.value + "\n" + up.checksum; }

StepId step_of_tag(const std::string& tag) { return StepId{tag.empty() ? "" : tag.substr(1, tag.find('\n') - 1)}; }

std::string tag_of(const Step& step) {
  std::string tag = tag_of(key_of(step));
  if (step.direction == Direction::kDown) tag.front() = '-';
  return tag;
}

void end_waivers(ReleaseGate& gate, std::span<const Step> applied) {
  if (gate.opened && use_up(gate.opened->waiver, applied)) gate.opened.reset();
  if (gate.unreported && use_up(*gate.unreported, applied)) gate.unreported.reset();
}

void retire_release_name(ReleaseGate& gate, const ReleaseName& name) {
  const auto ended = gate.gone.extract(name);
  if (ended.empty()) return;
  Instant& unknown = gate.gone[ReleaseName{}];
  unknown = std::max(unknown, ended.mapped());
}

std::string_view to_string(GateMode mode) {
  switch (mode) {
    case GateMode::kEnforce:
      return "enforce";
    case GateMode::kWarn:
      return "warn";
    case GateMode::kOff:
      return "off";
  }
  return "unknown";
}

}  // namespace syzygy::round
