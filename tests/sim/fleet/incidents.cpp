#include "tests/sim/fleet/incidents.h"

#include "round/view.h"

namespace syzygy::fleet {

void Incidents::begin() {
  const Shape& shape = world_.shape;
  clients_.on_elected = [this](const Changes& changes) {
    start_during_run(changes);
    incident_during_run();
  };
  schedule(shape.rollbacks, &Incidents::rollback);
  schedule(shape.scale_downs, &Incidents::scale_down);
  schedule(shape.lost_nodes, &Incidents::lost_node);
  schedule(shape.partitions, &Incidents::partition);
  schedule(shape.unreachable_instances, &Incidents::unreachable_instance);
  schedule(shape.rejects_reports ? 1 : 0, &Incidents::wrong_token);
  schedule(shape.outages, &Incidents::outage);
  schedule(shape.daemon_outages, &Incidents::daemon_outage);
  schedule(shape.pauses, &Incidents::pause);
  schedule(shape.loses_store ? 1 : 0, &Incidents::store_loss);
  schedule(shape.overrides, &Incidents::override_gate);
  schedule(shape.reverts, &Incidents::revert);
  schedule(shape.aborts, &Incidents::abort_plans);
  schedule(shape.service != SecondService::kNone ? 1 : 0, &Incidents::second_service);
  schedule(shape.membership == Membership::kAddsRegion ? 1 : 0, &Incidents::add_region);
  schedule(shape.membership == Membership::kRetiresRegion ? 1 : 0, &Incidents::retire_region);
}

// None begins on the last day, so that no rollback follows the last release.
void Incidents::schedule(unsigned times, void (Incidents::*incident)(std::size_t)) {
  for (unsigned i = 0; i < times; ++i) {
    world_.after(world_.between(2h, 6 * 24h), [this, incident] {
      if (const auto region = any_region()) (this->*incident)(*region);
    });
  }
}

std::optional<std::size_t> Incidents::any_region() {
  const std::size_t first = world_.random.below(facts_.quorum.count());
  for (std::size_t i = 0; i < kRegionsMax; ++i) {
    if (const std::size_t region = (first + i) % kRegionsMax; pipelines_.is_up(region)) return region;
  }
  return std::nullopt;
}

Instance* Incidents::any_serving(std::size_t region) {
  const std::vector<Instance*> serving = instances_.where([&](const Instance& one) {
    return one.region == region && one.state == Instance::State::kServing && !one.partitioned;
  });
  return serving.empty() ? nullptr : serving[world_.random.below(serving.size())];
}

// A console or a batch job. It does not pass --fail-on-incompatible.
void Incidents::run_job(std::size_t region, std::size_t release, Duration duration) {
  Instance* job = instances_.start({region, release, Instance::Role::kJob, false});
  if (job != nullptr) world_.after(duration, [this, job] { instances_.stop(*job); });
}

std::size_t Incidents::newest_user_of(const Change& change) const {
  const Application& application = world_.application;
  std::size_t release = application.newest();
  while (release > 0 && !application.release(release).uses[application.migration(change.migration).column]) --release;
  return release;
}

// Starts a release that uses a column which the run removes.
void Incidents::start_during_run(const Changes& changes) {
  const Application& application = world_.application;
  if (changes.empty() || !world_.strikes(world_.shape.start_during_run_rate)) return;
  const Change& change = changes[world_.random.below(changes.size())];
  if (!application.removes_column(change)) return;
  if (world_.shape.unreachable_instances > 0 && world_.random.chance(500)) {  // before the applier asks for its step
    return world_.after(1s, [this, release = newest_user_of(change)] {
      if (const auto region = any_region()) instances_.start_unreachable(*region, release, world_.between(10min, 3h));
    });
  }
  world_.after(world_.between(1s, 10min), [this, release = newest_user_of(change)] {
    if (const auto region = any_region()) run_job(*region, release, world_.between(10min, 3h));
  });
}

void Incidents::incident_during_run() {
  if (world_.now() > kWeekEnds - 24h || !world_.strikes(world_.shape.incident_during_run_rate)) return;
  world_.after(world_.between(1s, 20min), [this] {
    if (const auto region = any_region()) world_.random.chance(700) ? rollback(*region) : pause(*region);
  });
}

// If can-deploy says no, one instance is started regardless.
bool Incidents::try_rollback(std::size_t region, std::size_t release) {
  if (!pipelines_.is_up(region)) return false;
  if (!operator_.can_deploy(release)) {
    Instance* instance = instances_.start({region, release, Instance::Role::kJob, world_.random.chance(500)});
    if (instance != nullptr) world_.after(1h, [this, instance] { instances_.stop(*instance); });
    return false;
  }
  if (world_.random.chance(300) && operator_.withdraw_vote(region)) clients_.note_withdrawal(region);
  pipelines_.roll_back(region, release, world_.random.chance(600));
  world_.count(Count::kRollback);
  return true;
}

void Incidents::rollback(std::size_t region) {
  const std::size_t current = pipelines_.release_in(region);
  const std::size_t back = world_.random.chance(800) ? 1 : 2;
  if (current < back || !try_rollback(region, current - back) || !world_.random.chance(400)) return;
  // Without instances, only the region's vote protects its release.
  world_.after(world_.between(1min, 2h), [this, region] { scale_down(region); });
}

void Incidents::scale_down(std::size_t region) { pipelines_.scale_to_zero(region, world_.between(2h, 30h)); }

void Incidents::lost_node(std::size_t region) {
  Instance* lost = any_serving(region);
  if (lost == nullptr) return;
  instances_.lose(*lost);
  world_.count(Count::kLostNode);
  if (lost->role == Instance::Role::kJob) return;
  instances_.start(
      {region, pipelines_.release_in(region), lost->role, true, world_.random.chance(250) ? lost : nullptr});
}

void Incidents::partition(std::size_t region) {
  Instance* instance = any_serving(region);
  if (instance == nullptr) return;
  instances_.partition(*instance, world_.between(1h, 24h));
  world_.count(Count::kPartition);
}

// A worker with an outdated address of the daemon, which the next deployment overlooks.
void Incidents::unreachable_instance(std::size_t region) {
  const std::size_t current = pipelines_.release_in(region);
  const std::size_t release = current > 0 && world_.random.chance(500) ? current - 1 : current;
  instances_.start_unreachable(region, release, world_.between(2h, 48h));
}

void Incidents::wrong_token(std::size_t region) {
  instances_.break_token(region, world_.between(2h, 24h));
  world_.after(world_.between(1min, 2h), [this, region] {
    const std::size_t current = pipelines_.release_in(region);
    if (pipelines_.is_up(region)) run_job(region, current - (current > 0 ? 1 : 0), world_.between(2h, 20h));
  });
}

// The excuse may end before or after the outage, or be a false alarm.
void Incidents::outage(std::size_t region) {
  if (world_.random.chance(300)) return operator_.excuse(region, world_.between(24h, 72h));
  pipelines_.take_down(region, world_.random.chance(600));
  if (world_.random.chance(800)) operator_.excuse(region, world_.between(6h, 48h));
  world_.after(world_.between(4h, 36h), [this, region] { pipelines_.bring_up(region); });
}

// It may outlast the hold. Meanwhile old code starts that the next drop would break.
void Incidents::daemon_outage(std::size_t region) {
  const Application& application = world_.application;
  const Duration duration = world_.random.chance(500) ? world_.between(1s, 10min) : world_.shape.hold + 30min;
  const Changes drops = application.pending(application.release(application.newest()).migrations, Stage::kPostDeploy);
  if (!drops.empty()) {
    instances_.start_during_outage(region, newest_user_of(drops.front()), duration, world_.between(10min, 3h));
  }
  world_.stop_daemon(duration);
  world_.count(Count::kDaemonOutage);
}

void Incidents::pause(std::size_t) { operator_.pause(world_.between(2h, 24h)); }

// The incident lasts long enough for every region to vote again, and for any hold.
void Incidents::store_loss(std::size_t) {
  operator_.pause(72h);
  world_.after(world_.between(1min, 12h), [this] {
    // A run whose round is lost is left to tests/sim, whose clients have a memory.
    if (!facts_.paused || round::holder(world_.record()) != nullptr || clients_.any_applying()) return;
    facts_.store_lost = true;
    world_.lose_store();
    world_.count(Count::kStoreLoss);
  });
}

// A console of the previous release closes the gate, the operator overrides it, and then a region may roll back.
void Incidents::override_gate(std::size_t region) {
  const std::size_t console = pipelines_.release_in(region);
  run_job(region, console, world_.between(24h, 60h));
  world_.after(world_.between(6h, 20h), [this, region, console] {
    // An override would also cover whatever starts unseen in a region whose reports are being rejected.
    if (instances_.any_rejected() || !operator_.open_gate() || world_.random.chance(300)) return;
    world_.after(world_.between(1min, 2h), [this, region, console] {
      if (pipelines_.release_in(region) > console && try_rollback(region, console)) {
        world_.count(Count::kRollbackAfterOverride);
      }
    });
  });
}

// Every region returns to the release before this region's, and the later migrations are reverted.
void Incidents::revert(std::size_t region) {
  const std::size_t current = pipelines_.release_in(region);
  if (current == 0) return;
  Invocation invocation{Invocation::Kind::kRevert, region, current - 1, 3h};
  invocation.revert_to = world_.application.release(current - 1).migrations;
  if (world_.shape.all_clients_current() && world_.random.chance(400)) {
    invocation.release = current;  // a mistake: the name of the image that has the down migrations
    return clients_.run(std::move(invocation));
  }
  const bool needs_downtime = !operator_.can_deploy(current - 1);
  for (std::size_t other = 0; other < kRegionsMax; ++other) {
    if (!pipelines_.is_up(other) || pipelines_.release_in(other) < current) continue;
    if (needs_downtime) pipelines_.scale_to_zero(other, 3h);
    pipelines_.roll_back(other, current - 1, true);
  }
  clients_.run(std::move(invocation));
}

void Incidents::abort_plans(std::size_t) { operator_.abort_plans(); }

void Incidents::second_service(std::size_t region) { instances_.start({region, 0, Instance::Role::kSecondService}); }

void Incidents::add_region(std::size_t) {
  facts_.quorum.set(world_.shape.regions);
  pipelines_.bring_up(world_.shape.regions);
  world_.count(Count::kRegionAdded);
}

// The pipelines lower --quorum some hours later, often while the region is still excused.
void Incidents::retire_region(std::size_t region) {
  pipelines_.take_down(region, true);
  if (world_.random.chance(600)) operator_.excuse(region, 7 * 24h);
  world_.after(world_.between(1min, 12h), [this, region] {
    facts_.quorum.reset(region);
    world_.count(Count::kRegionRetired);
  });
}

}  // namespace syzygy::fleet
