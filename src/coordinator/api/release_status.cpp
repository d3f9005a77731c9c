#include "api/release_status.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>

#include "api/cause.h"
#include "base/name.h"
#include "base/release_name.h"
#include "base/repeatable.h"
#include "base/step_order.h"
#include "round/failures.h"
#include "round/gate.h"
#include "round/last_outcome.h"
#include "round/step_state.h"
#include "round/support.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

// Orders releases by age. Migrations are numbered as the daemon first sees them, which also places an old release that
// was registered late, as during a rollback.
struct ReleaseRank {
  std::uint64_t migrations = 0;  // above the number of its newest
  Instant registered_at;

  friend auto operator<=>(const ReleaseRank&, const ReleaseRank&) = default;
};

ReleaseRank rank_of(const round::Release& release) {
  return {release.steps.ranges.empty() ? 0 : release.steps.ranges.back().last + 1, release.registered_at};
}

std::set<ReleaseName> running_releases(const round::Record& record) {
  std::set<ReleaseName> names;
  for (const auto& [instance, presence] : record.gate.presences.all()) names.insert(presence.release);
  return names;
}

auto last_registered(const round::Record& record) {
  return std::ranges::max_element(record.catalog->releases, {},
                                  [](const auto& entry) { return entry.second.registered_at; });
}

// The releases that run, and the one that was registered last if it has not started yet but could.
std::set<ReleaseName> current_releases(const round::Record& record) {
  std::set<ReleaseName> names = running_releases(record);
  const auto& known = record.catalog->releases;
  const auto last = last_registered(record);
  if (last != known.end() && !names.contains(last->first) && !record.gate.gone.contains(last->first) &&
      round::compatibility(record, last->first).kind == round::Compatibility::Kind::kCompatible) {
    names.insert(last->first);
  }
  std::erase_if(names, [&](const ReleaseName& name) { return !known.contains(name); });
  return names;
}

class PendingList {
 public:
  explicit PendingList(const round::Record& record) : record_(record) {}

  std::vector<PendingMigration> collect(const std::set<ReleaseName>& current) && {
    if (const round::Round* running = round::holder(record_)) add_running(*running);
    for (const round::Round& r : record_.rounds) {
      if (r.state != round::State::kGathering) continue;
      for (const Step& step : r.plan.steps) {
        if (!is_known_as_applied(record_, step)) add(step);
      }
    }
    if (record_.catalog->has_history) add_deferred(current);
    return std::move(pending_);
  }

  // Like collect(), but with what the last round has left unapplied, and with one entry for all texts of a migration.
  std::vector<PendingMigration> collect_for_display(const std::set<ReleaseName>& current) && {
    if (const round::Round* last = foremost(record_); last != nullptr && has_left_steps(*last)) add_unapplied(*last);
    std::vector<PendingMigration> all = std::move(*this).collect(current);
    std::set<std::pair<StepId, Direction>> listed;
    std::vector<PendingMigration> distinct;
    for (PendingMigration& one : all) {
      if (listed.emplace(one.step.id, one.step.direction).second) distinct.push_back(std::move(one));
    }
    return distinct;
  }

 private:
  void add(const Step& step, bool running = false) {
    const round::StepKey key = round::key_of(step);
    if (!seen_.insert(key).second) return;
    const auto summary = record_.annex.summaries.find(key);
    pending_.push_back({step, round::name_of(record_, step),
                        step.direction == Direction::kDown         ? "revert"
                        : summary != record_.annex.summaries.end() ? summary->second
                                                                   : "",
                        running});
  }

  void add_running(const round::Round& r) {
    for (std::size_t index = 0; index < r.plan.steps.size(); ++index) {
      const round::StepState state = round::state_of_step(record_, r, index);
      if (state == round::StepState::kApplied) seen_.insert(round::key_of(r.plan.steps[index]));
      add(r.plan.steps[index], state == round::StepState::kRunning);
    }
  }

  [[nodiscard]] bool has_left_steps(const round::Round& r) const {
    if (r.state != round::State::kFailed)
      return r.state == round::State::kExpired || r.state == round::State::kDissolved;
    const auto& failures = record_.annex.failures;
    const auto failure = std::ranges::find(failures, r.id, &round::StepFailure::round);
    const bool was_withdrawn =
        failure != failures.end() && !failure->aborted && !round::is_unresolved(record_, *failure);
    return !was_withdrawn;
  }

  // Whether the step was applied after the round, or one of its parties has returned with a release that lacks it.
  [[nodiscard]] bool is_outdated(const round::Round& r, const Step& step) const {
    const auto has_returned_without_it = [&](const round::Member& member) {
      const auto visit = record_.visits.find(member.party);
      return visit != record_.visits.end() && visit->second.at > r.ended_at &&
             compare_ids(visit->second.last_step, step.id.value) < 0;
    };
    if (step.direction == Direction::kDown) return false;
    return is_known_as_applied(record_, step) || std::ranges::count(record_.history.steps, step.id) > 0 ||
           std::ranges::any_of(r.members, has_returned_without_it);
  }

  void add_unapplied(const round::Round& ended) {
    for (std::size_t index = ended.outcome ? ended.outcome->steps_done : 0; index < ended.plan.steps.size(); ++index) {
      if (!is_outdated(ended, ended.plan.steps[index])) add(ended.plan.steps[index]);
    }
  }

  void add_deferred(const std::set<ReleaseName>& current) {
    const round::ReleaseCatalog& catalog = *record_.catalog;
    for (const auto& [key, entry] : catalog.steps) {
      if (entry.applied || entry.stage != Stage::kPostDeploy || catalog.is_applied(key.id)) continue;
      const auto ships = [&](const ReleaseName& name) { return catalog.find(name)->steps.lists(entry.number); };
      if (std::ranges::any_of(current, ships)) add({key.id, Direction::kUp, entry.stage, key.checksum});
    }
  }

  const round::Record& record_;
  std::set<round::StepKey> seen_;
  std::vector<PendingMigration> pending_;
};

// Collects the pending steps of split migrations. The steps of "0042" are "0042", "0042+step2" and so on.
class StepCounter {
 public:
  void add_pending(const StepId& step) {
    constexpr std::string_view kInfix = "+step";
    const std::size_t at = step.value.rfind(kInfix);
    std::size_t number = 1;
    if (at != std::string::npos) {
      std::from_chars(step.value.data() + at + kInfix.size(), step.value.data() + step.value.size(), number);
    }
    pending_[round::StepKey{StepId{step.value.substr(0, at)}, ""}].insert(number);
  }

  [[nodiscard]] std::vector<UnfinishedMigration> unfinished() const {
    std::vector<UnfinishedMigration> all;
    for (const auto& [key, numbers] : pending_) {
      const std::size_t next = *numbers.begin();
      if (next > 1 && all.size() < kPendingListedMax) all.push_back({key.id, next - 1, *numbers.rbegin()});
    }
    return all;
  }

 private:
  std::map<round::StepKey, std::set<std::size_t>> pending_;
};

// Also considers the release that was registered last, which cannot start if one of its pre-deploy steps has failed.
std::vector<UnfinishedMigration> unfinished_migrations(const round::Record& record, std::set<ReleaseName> releases,
                                                       std::span<const PendingMigration> pending) {
  const round::ReleaseCatalog& catalog = *record.catalog;
  if (!catalog.has_history) return {};
  if (!catalog.releases.empty()) releases.insert(last_registered(record)->first);
  StepCounter counter;
  for (const PendingMigration& one : pending) {
    if (one.step.direction == Direction::kUp) counter.add_pending(one.step.id);
  }
  std::set<round::StepKey> in_run;  // the catalog learns of these only when the run ends
  if (const round::Round* running = round::holder(record)) {
    for (const Step& step : running->plan.steps) in_run.insert(round::key_of(step));
  }
  for (const auto& [key, entry] : catalog.steps) {
    if (entry.applied || catalog.is_applied(key.id) || in_run.contains(key)) continue;
    const auto ships = [&](const ReleaseName& name) { return catalog.find(name)->steps.lists(entry.number); };
    if (std::ranges::any_of(releases, ships)) counter.add_pending(key.id);
  }
  return counter.unfinished();
}

bool last_applied_post_deploy(const round::Record& record) {
  const round::Round* last = foremost(record);
  return last != nullptr && last->state == round::State::kSucceeded && round::takes_ballots(last->plan) &&
         std::ranges::count(last->plan.steps, Stage::kPostDeploy, &Step::stage) > 0;
}

// The releases before the newest current one, newest first. Where instances report, only those that have run.
std::vector<ReleaseName> earlier_releases(const round::Record& record, const std::set<ReleaseName>& current) {
  const round::ReleaseCatalog& catalog = *record.catalog;
  ReleaseRank newest;
  for (const ReleaseName& name : current) newest = std::max(newest, rank_of(*catalog.find(name)));
  std::vector<std::pair<ReleaseRank, ReleaseName>> ranked;
  std::vector<std::pair<ReleaseRank, ReleaseName>> deployed;
  for (const auto& [name, release] : catalog.releases) {
    if (!release.exact || rank_of(release) >= newest) continue;
    ranked.emplace_back(rank_of(release), name);
    if (current.contains(name) || record.gate.gone.contains(name)) deployed.push_back(ranked.back());
  }
  if (!deployed.empty()) ranked = std::move(deployed);
  std::ranges::sort(ranked, std::greater{});
  std::vector<ReleaseName> names;
  for (const auto& [rank, name] : ranked | std::views::take(kRollbackReleasesMax)) names.push_back(name);
  return names;
}

std::string why_no_rollback(const round::Compatibility& found) {
  if (found.kind == round::Compatibility::Kind::kLacksApplied) {
    return " is no longer safe, because post-deploy migration " + found.step.value + " is applied";
  }
  return (found.is_broken() ? " is not safe: " : " may not be safe: ") + round::describe(found, "that release");
}

bool lacks_applied_text(const round::ReleaseCatalog& catalog, const round::Release& release) {
  return std::ranges::any_of(catalog.steps, [&](const auto& step) {
    const auto& [key, entry] = step;
    return entry.applied && !repeatable_file(key.id).empty() && !catalog.contains(release.steps, key);
  });
}

void add_rollback_window(const round::Record& record, const std::vector<ReleaseName>& earlier, ReleaseStatus& status) {
  for (const ReleaseName& release : earlier) {
    const round::Compatibility found = round::compatibility(record, release);
    if (found.kind == round::Compatibility::Kind::kCompatible) {
      status.rollback_to.push_back(release);
      continue;
    }
    if (!status.rollback_to.empty()) break;
    status.rollback = "A rollback to " + abbreviated(release) + why_no_rollback(found) + ".";
    status.may_have_dropped = found.kind == round::Compatibility::Kind::kLacksApplied;
    return;
  }
  if (status.rollback_to.empty()) return;
  const ReleaseName& previous = status.rollback_to.front();
  const auto last_chance = std::ranges::find_if(status.pending, [&](const PendingMigration& pending) {
    const Step& step = pending.step;
    return step.stage != Stage::kPreDeploy && !record.annex.backfills.contains(round::tag_of(step)) &&
           round::breaks(record, {}, step, {}, previous);
  });
  status.rollback = "A rollback to " + abbreviated(previous) + " is possible";
  if (last_chance != status.pending.end()) {
    status.rollback_until = last_chance->step.id;
    status.rollback += " until " + describe(*last_chance) + " is applied";
  }
  for (std::size_t i = 1; i < status.rollback_to.size(); ++i) {
    status.rollback += (i == 1 ? ". The schema also fits " : " and ") + abbreviated(status.rollback_to[i]);
  }
  status.rollback += ".";
  const auto is_unchecked = [&](const ReleaseName& name) {
    return lacks_applied_text(*record.catalog, record.catalog->releases.at(name));
  };
  if (std::ranges::any_of(status.rollback_to, is_unchecked))
    status.rollback += " Edits of R__ files are not checked; can-deploy checks them with --dir and --database.";
}

// A release without a known set may be another service, or may have the step.
bool breaks_release(const round::Record& record, const Step& step, const ReleaseName& release) {
  return step.stage != Stage::kPreDeploy && step.direction == Direction::kUp &&
         round::breaks(record, {}, step, {release}, release);
}

ReleaseName release_of_pending(const round::Record& record, std::set<ReleaseName> deployed, const Step& last) {
  const round::ReleaseCatalog& catalog = *record.catalog;
  for (const auto& [party, ballot] : record.ballots) deployed.insert(ballot.voter.release);
  std::erase_if(deployed, [&](const ReleaseName& name) {
    const round::Release* known = catalog.find(name);
    return known == nullptr || !catalog.contains(known->steps, round::key_of(last));
  });
  const auto newest =
      std::ranges::max_element(deployed, {}, [&](const auto& name) { return rank_of(*catalog.find(name)); });
  return newest == deployed.end() || last.direction == Direction::kDown ? ReleaseName{} : *newest;
}

// It precedes every more exact warning, because an excuse outlasts the migrations that are pending when it is given.
constexpr char kExcuseScope[] = "An excuse also covers later drops";

bool has_instances(const round::Record& record, const PartyName& party) {
  return std::ranges::any_of(record.gate.presences.all(),
                             [&](const auto& entry) { return entry.second.party == party; });
}

// Another service of the target is not in the catalog.
const round::PastRun* last_run_of_application(const round::Record& record, const PartyName& party) {
  const auto runs = record.annex.past_runs.find(party);
  if (runs == record.annex.past_runs.end()) return nullptr;
  for (const round::PastRun& run : runs->second | std::views::reverse) {
    if (record.catalog->find(run.release) != nullptr) return &run;
  }
  return nullptr;
}

// What the party is known to be on: by its instances if it is idle, and otherwise by its pipeline.
ReleaseName last_release(const round::Record& record, const PartyName& party) {
  if (ReleaseName idle = idle_release(record, party); !idle.empty()) return idle;
  const auto ballot = record.ballots.find(party);
  if (ballot != record.ballots.end()) return ballot->second.voter.release;
  const auto visit = record.visits.find(party);
  return visit != record.visits.end() ? visit->second.release : ReleaseName{};
}

// The newest release that the party ran before its last one, and runs now.
std::optional<ReleaseName> returned_to(const round::Rollout& rollout, const std::set<ReleaseName>& live) {
  for (const ReleaseName& release : rollout.releases | std::views::reverse | std::views::drop(1)) {
    if (live.contains(release)) return release;
  }
  return std::nullopt;
}

// Another service of the target also starts and stops beside the application, but it is not in the catalog.
bool is_rollback(const round::ReleaseCatalog& catalog, const ReleaseName& from, const ReleaseName& to,
                 bool from_is_live) {
  const round::Release* newer = catalog.find(from);
  const round::Release* older = catalog.find(to);
  if (newer == nullptr) return false;
  return !from_is_live || (older != nullptr && rank_of(*older).migrations < rank_of(*newer).migrations);
}

}  // namespace

bool is_known_as_applied(const round::Record& record, const Step& step) {
  const round::CatalogEntry* entry = record.catalog->find(round::key_of(step));
  return step.direction == Direction::kUp && entry != nullptr && entry->applied;
}

std::string describe(const PendingMigration& pending) {
  if (pending.summary.empty()) return pending.name.empty() ? pending.step.id.value : pending.name;
  return pending.step.id.value + " (" + pending.summary + ")";
}

std::vector<PendingMigration> pending_migrations(const round::Record& record) {
  return PendingList(record).collect(current_releases(record));
}

ReleaseStatus release_status(const round::Record& record) {
  const std::set<ReleaseName> current = current_releases(record);
  ReleaseStatus status;
  status.pending = PendingList(record).collect(current);
  if (record.catalog->has_history) add_rollback_window(record, earlier_releases(record, current), status);
  status.rollback = escape_controls(status.rollback);
  status.unfinished = unfinished_migrations(record, current, status.pending);
  status.may_have_dropped = status.may_have_dropped || last_applied_post_deploy(record);
  if (!status.pending.empty()) status.pending_release = release_of_pending(record, current, status.pending.back().step);
  status.pending = PendingList(record).collect_for_display(current);
  if (status.pending.size() > kPendingListedMax) {
    status.pending_omitted = status.pending.size() - kPendingListedMax;
    status.pending.resize(kPendingListedMax);
  }
  return status;
}

std::vector<RegionRollback> rollbacks_of(const round::Record& record) {
  std::map<PartyName, std::set<ReleaseName>> live;
  for (const auto& [party, rollout] : record.annex.rollouts) {
    if (rollout.went_back_at != Instant{}) live.try_emplace(party);
  }
  if (live.empty()) return {};
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    const auto found = live.find(presence.party);
    if (found != live.end() && !presence.silent) found->second.insert(presence.release);
  }
  std::vector<RegionRollback> rollbacks;
  for (auto& [party, releases] : live) {
    const round::Rollout& rollout = record.annex.rollouts.at(party);
    if (releases.empty()) releases.insert(idle_release(record, party));
    const std::optional<ReleaseName> to = returned_to(rollout, releases);
    if (!to) continue;
    const ReleaseName& from = rollout.releases.back();
    if (is_rollback(*record.catalog, from, *to, releases.contains(from))) {
      rollbacks.push_back({party, from, *to, rollout.went_back_at});
    }
  }
  return rollbacks;
}

std::vector<IncompatibleRelease> incompatible_releases(const round::Record& record) {
  if (!record.catalog->has_history) return {};
  std::map<ReleaseName, IncompatibleRelease> running;
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    if (presence.silent || presence.held_back) continue;
    IncompatibleRelease& one = running[round::release_of(record, presence)];
    one.since = one.instances++ == 0 ? presence.since : std::min(one.since, presence.since);
    one.parties.insert(presence.party);
  }
  std::vector<IncompatibleRelease> broken;
  for (auto& [release, one] : running) {
    one.release = release;
    one.why = round::compatibility(record, release);
    if (one.why.is_broken() && one.why.state == round::StepState::kApplied) broken.push_back(std::move(one));
  }
  return broken;
}

bool lacks_pending(const round::Record& record, std::span<const PendingMigration> pending, const ReleaseName& release) {
  return std::ranges::any_of(pending,
                             [&](const PendingMigration& one) { return breaks_release(record, one.step, release); });
}

ReleaseName idle_release(const round::Record& record, const PartyName& party) {
  if (!record.gate.reporters.contains(party) || has_instances(record, party)) return {};
  const round::PastRun* run = last_run_of_application(record, party);
  const auto ballot = record.ballots.find(party);
  if (ballot == record.ballots.end() || ballot->second.voter.release.empty()) {
    return run != nullptr ? run->release : ReleaseName{};
  }
  const round::Member& voter = ballot->second.voter;
  const bool outlasted_vote = run != nullptr && (run->ended > voter.joined_at || run->vote_release == voter.release);
  return outlasted_vote ? run->release : voter.release;
}

std::string excuse_warning(const round::Record& record) {
  const auto warning = [](const std::string& subject) {
    return escape_controls(kExcuseScope + (". " + subject) + " can break old code in a region that is skipped.");
  };
  // The pipelines of a round that has timed out will return with its plan.
  const round::Round* shown = foremost(record);
  std::vector<const round::Round*> waiting;
  if (shown != nullptr && shown->state == round::State::kExpired) waiting.push_back(shown);
  for (const round::Round& r : record.rounds) {
    if (r.state == round::State::kGathering) waiting.push_back(&r);
  }
  for (const round::Round* r : waiting) {
    const auto gated =
        std::ranges::find_if(r->plan.steps, [&](const Step& step) { return round::is_gated(r->plan, step); });
    if (gated == r->plan.steps.end()) continue;
    if (r->plan.opaque) return warning("This run");
    return warning((gated->direction == Direction::kUp ? "Migration " : "Reverting migration ") + gated->id.value);
  }
  for (const PendingMigration& pending : pending_migrations(record)) {
    if (pending.step.stage != Stage::kPreDeploy) return warning("Migration " + pending.step.id.value);
  }
  return std::string(kExcuseScope) + ", which can break old code in a region that is skipped.";
}

std::string excuse_warning(const round::Record& record, const PartyName& party) {
  const ReleaseName release = last_release(record, party);
  for (const round::Round& r : record.rounds) {
    if (r.state != round::State::kGathering || !round::takes_ballots(r.plan)) continue;
    for (const Step& step : r.plan.steps) {
      if (!breaks_release(record, step, release)) continue;
      return escape_controls(kExcuseScope + (". " + party.value) + " is on " + abbreviated(release) +
                             ", which cannot start once " + step.id.value + " is applied.");
    }
  }
  return excuse_warning(record);
}

bool may_be_down(const round::Record& record, const PartyName& party) {
  const auto deployments = record.annex.deployments.find(party);
  if (deployments != record.annex.deployments.end() && !deployments->second.voted.empty()) {
    const auto& undone = deployments->second.undone;
    const std::vector<ReleaseName>& voted = deployments->second.voted;
    // Its latest pipeline ended the vote for the release before.
    if (voted.size() > 1 && undone.contains(voted[voted.size() - 2])) return false;
  }
  if (!record.gate.reporters.contains(party)) return true;
  const auto is_live = [&](const auto& entry) { return entry.second.party == party && !entry.second.silent; };
  return has_instances(record, party) && std::ranges::none_of(record.gate.presences.all(), is_live);
}

}  // namespace syzygy::api
