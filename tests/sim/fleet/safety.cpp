#include "tests/sim/fleet/safety.h"

#include <set>
#include <utility>

#include "round/view.h"

namespace syzygy::fleet {

bool Safety::is_overridden(const Instance& instance, const Change& change) const {
  return override_ && instance.started_at <= override_->at && std::ranges::count(override_->changes, change) > 0;
}

bool Safety::uses(const Instance& instance, const Change& change) const {
  return facts_.release_of(instance).uses[world_.application.migration(change.migration).column];
}

void Safety::look_for_election() {
  const round::Round* holder = round::holder(world_.record());
  if (holder != nullptr ? holder->id == running_ : running_.empty()) return;
  running_ = holder != nullptr ? holder->id : RoundId{};
  if (std::exchange(reverting_, false)) {  // the regions must vote again after a revert
    for (std::optional<Vote>& vote : facts_.votes) {
      if (vote) vote->told.reset();
    }
  }
  if (holder == nullptr) return;
  reverting_ = holder->plan.steps.front().direction == Direction::kDown;

  facts_.applier_asks = false;
  note_gate_passed();
  for (const Change& change : world_.application.changes_of(holder->plan)) {
    if (!world_.application.removes_column(change) || world_.application.is_done(change)) continue;
    check_pause(change);
    if (reverting_) continue;  // a revert has neither votes nor a hold
    check_votes(change);
    check_hold(change);
  }
}

void Safety::note_gate_passed() {
  override_ = facts_.last_override;
  if (override_ && world_.now() >= override_->at + 24h) override_.reset();
  for (Instance& instance : facts_.instances) {
    instance.unseen = instance.partitioned && (!instance.heard_at || facts_.known_end(instance) <= world_.now());
  }
}

void Safety::check_start(const Change& change) {
  if (!world_.application.removes_column(change)) return;
  note_gate_passed();
  check_pause(change);
  if (!reverting_) check_hold(change);
  check_instances(change, " started under ");
}

void Safety::check_pause(const Change& change) {
  if (facts_.paused) world_.fail(Property::kPause, world_.application.describe({change}) + " started during a pause");
}

// Some group of current votes for the drop must be as large as each of them asked, less the excused regions it counted.
void Safety::check_votes(const Change& drop) {
  const RegionSet excused = facts_.excused(world_.now());
  std::vector<std::size_t> needs;
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    const std::optional<Vote>& vote = facts_.votes[region];
    if (!vote || excused[region] || vote->until <= world_.now()) continue;
    if (drop.migration < world_.application.release(vote->release).migrations) {
      needs.push_back((vote->quorum & ~excused).count());
    }
  }
  std::ranges::sort(needs);
  for (std::size_t size = 1; size <= needs.size(); ++size) {
    if (needs[size - 1] <= size) return;
  }
  world_.fail(Property::kVotes, world_.application.describe({drop}) +
                                    " started with too few current votes: " + std::to_string(needs.size()));
}

void Safety::check_hold(const Change& drop) {
  bool just_ended = false;
  for (const Instance& instance : facts_.instances) {
    if (!instance.has_served || !instance.contact_at || !uses(instance, drop)) continue;
    if (instance.state == Instance::State::kServing && !instance.unseen) continue;  // check_change() judges it
    // An override lifts the hold, but not the one that starts when the instance reports its end later.
    if (is_overridden(instance, drop) && (instance.end_told_at == kNever || instance.end_told_at <= override_->at))
      continue;
    const Instant ends = *instance.contact_at + world_.shape.hold;
    just_ended = just_ended || world_.now() == ends;
    if (world_.now() >= ends) continue;
    world_.fail(Property::kHold, world_.application.describe({drop}) + " started, but the hold after " +
                                     facts_.describe(instance) + " lasts until " + World::time_of(ends));
  }
  if (just_ended && world_.shape.hold > 0h) world_.count(Count::kElectedAtEndOfHold);
}

void Safety::check_instances(const Change& change, const char* verb) {
  for (const Instance& instance : facts_.instances) {
    if (instance.state != Instance::State::kServing || !uses(instance, change)) continue;
    if (is_overridden(instance, change)) {
      world_.count(Count::kDropUnderOverride);
    } else if (!instance.unseen) {
      world_.fail(Property::kInstances,
                  world_.application.describe({change}) + verb + facts_.describe(instance) + ", which uses the column");
    }
  }
}

void Safety::check_change(const Change& change, Client client) {
  if (!world_.application.removes_column(change)) return;
  check_instances(change, " ran under ");
  if (change.direction == Direction::kDown) return;
  world_.count(Count::kDrop);
  if (client == Client::kReleased) world_.count(Count::kDropByReleasedClient);
  if (client == Client::kExec) world_.count(Count::kDropByExec);
  if (facts_.excused(world_.now()).any()) world_.count(Count::kDropWithExcuse);
  std::set<std::size_t> voted_for;
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    if (facts_.quorum[region] && facts_.votes[region]) voted_for.insert(facts_.votes[region]->release);
  }
  if (voted_for.size() > 1) world_.count(Count::kDropWhileOverlapping);
}

void Safety::check_can_deploy(std::size_t index, const round::Compatibility& answer) {
  const Application& application = world_.application;
  const Release& release = application.release(index);
  const round::Round* holder = round::holder(world_.record());
  if (answer.kind != round::Compatibility::Kind::kCompatible) {
    const bool fits =
        !application.has_moved_past(release) && application.pending(release.migrations, Stage::kPreDeploy).empty();
    if (fits && !facts_.store_lost && holder == nullptr && world_.shape.all_clients_current() &&
        facts_.told.contains(index)) {
      world_.fail(Property::kCanDeploy, "the release fits the schema, but: " + describe(answer, release.name.value));
    }
    return;
  }
  bool safe = application.has_columns_of(release);
  for (const Change& change : holder != nullptr ? application.changes_of(holder->plan) : Changes{}) {
    if (facts_.applier_asks && facts_.begun != change) continue;  // the gate will see the release's instances
    if (application.removes_column(change) && release.uses[application.migration(change.migration).column])
      safe = false;
  }
  if (safe) return;
  world_.fail(Property::kCanDeploy,
              "can-deploy accepts " + release.name.value + ", which uses a column that is missing or being dropped");
}

void Safety::check_broken_start(const Instance& instance, bool warned) {
  const Release& release = facts_.release_of(instance);
  if (warned) return world_.count(Count::kStartWarned);
  if (facts_.store_lost) return;
  if (world_.shape.all_clients_current() && !release.shares_name && world_.application.has_moved_past(release)) {
    world_.fail(Property::kCanDeploy, facts_.describe(instance) + " started without a warning after its column's drop");
  }
}

}  // namespace syzygy::fleet
