#include "tests/sim/fleet/liveness.h"

#include "round/gate.h"
#include "round/pause.h"
#include "round/view.h"

namespace syzygy::fleet {
namespace {

// Whether the daemon has been told enough to know that the drop does not break the instance.
bool is_known_safe(const Facts& facts, const Instance& instance, std::size_t drop) {
  if (instance.role == Instance::Role::kSecondService) return facts.service_compatible[drop];
  if (facts.release_of(instance).shares_name) return false;
  if (!facts.world.shape.exec) {
    const auto told = facts.told.find(instance.release);
    return told != facts.told.end() && told->second[drop];
  }
  const RegionSet counted = facts.quorum & ~facts.excused(facts.world.now());
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    if (counted[region] && facts.votes[region] && facts.votes[region]->release == instance.release) return true;
  }
  return false;
}

Instant hold_ends(const Facts& facts, std::size_t drop) {
  // The daemon extends a rejection by up to half a lease, to save writes.
  Instant from = facts.rejected_at ? *facts.rejected_at + kPresenceLease * 3 / 2 : kWeekBegins;
  if (facts.rejected_at) from = std::max(from, facts.world.reports_due());  // it may have ended only at the restart
  for (const Instance& instance : facts.instances) {
    if (instance.heard_at && !is_known_safe(facts, instance, drop)) from = std::max(from, facts.known_end(instance));
  }
  for (const std::optional<Vote>& vote : facts.votes) {
    if (vote && vote->told[drop]) from = std::max(from, vote->since[drop]);
  }
  // An excuse, a changed quorum or the end of a suspension may have completed the quorum later.
  for (const auto& [step, at] : facts.world.record().annex.decided) from = std::max(from, at);
  return from + facts.world.shape.hold;
}

bool is_any_vote_suspended(const round::Record& record) {
  return std::ranges::any_of(record.rounds, [&](const round::Round& round) {
    return round.state == round::State::kGathering && !round::look_at_gate(record, round, kNever).suspended.empty();
  });
}

bool all_have_voted(const Facts& facts, const Caller& caller, std::size_t drop, Instant at) {
  const Application& application = facts.world.application;
  const RegionSet excused = facts.excused(at);
  if (excused[caller.region] || caller.quorum != facts.quorum) return false;
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    if (!facts.quorum[region]) continue;
    const std::optional<Vote>& vote = facts.votes[region];
    if (!vote || vote->quorum != facts.quorum) return false;
    if (excused[region]) continue;
    if (vote->until <= at || !vote->told[drop] || !facts.has_reported[region]) return false;
    const bool same_plan =
        application.release(vote->release).migrations == application.release(caller.release).migrations;
    if (facts.world.shape.exec && !same_plan) return false;
  }
  return true;
}

}  // namespace

void check_liveness(World& world, const Facts& facts, std::span<const Caller> callers) {
  const auto& pause = world.record().gate.paused;
  if (pause && round::follows_revert(*pause)) return;  // until the operator follows the advice to resume
  if (facts.paused || round::holder(world.record()) != nullptr) return;
  const Application& application = world.application;
  for (const Caller& caller : callers) {
    Changes drops = application.pending(application.release(caller.release).migrations, Stage::kPostDeploy);
    if (drops.empty()) continue;
    const auto needs_whole_plan = [&](const Caller& other) {
      return (&other == &caller || (other.waits && other.round == caller.round)) &&
             world.shape.client_in(other.region) != Client::kCurrent;
    };
    if (std::ranges::none_of(callers, needs_whole_plan)) drops.resize(1);

    Instant due = std::max(world.now(), world.reports_due());
    for (const Change& drop : drops) due = std::max(due, hold_ends(facts, drop.migration));
    if (due >= std::min(world.next_instant(), caller.leaves_at)) continue;
    const auto voted = [&](const Change& drop) { return all_have_voted(facts, caller, drop.migration, due); };
    if (!std::ranges::all_of(drops, voted) || is_any_vote_suspended(world.record())) continue;
    world.fail(Property::kLiveness, application.describe(drops) + " is due at " + World::time_of(due) + ", when " +
                                        party_of(caller.region).value + (caller.waits ? " is waiting" : " calls") +
                                        ", but no applier is elected");
  }
}

}  // namespace syzygy::fleet
