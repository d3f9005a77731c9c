#include "tests/sim/fleet/pipelines.h"

#include <utility>

namespace syzygy::fleet {

void Pipelines::begin() {
  const Shape& shape = world_.shape;
  for (std::size_t region = 0; region < shape.regions; ++region) facts_.quorum[region] = regions_[region].up = true;
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    world_.after(world_.between(1h, shape.schedule_every), [this, region] { scheduled_run(region); });
    if (!regions_[region].up) continue;
    clients_.run({Invocation::Kind::kPostDeploy, region, 0});
    start_servers(region, 0);
  }
  world_.after(1h, [this] { publish(); });
}

// The last release comes after the week, so that every region ends on the same one.
void Pipelines::publish() {
  const Shape& shape = world_.shape;
  const bool last = world_.now() >= kWeekEnds;
  const std::size_t migrations = last || world_.random.chance(250) ? 0 : world_.random.between(1, 3);
  const bool reuses_name = shape.reuses_names && migrations > 0 && world_.random.chance(300);
  const std::size_t release = world_.application.add_release(migrations, reuses_name, world_.random);
  world_.count(Count::kRelease);
  if (migrations == 0) world_.count(Count::kEmptyRelease);
  if (reuses_name) world_.count(Count::kReusedName);
  world_.trace([&] {
    const Release& published = world_.application.release(release);
    Changes added;
    for (std::size_t i = published.migrations - migrations; i < published.migrations; ++i) added.push_back({i});
    return "release " + published.name.value + " adds " + world_.application.describe(added);
  });
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    world_.after(shape.region_lag * region, [this, region, release] {
      regions_[region].wanted = release;
      if (regions_[region].up && !regions_[region].deploying) deploy(region);
    });
  }
  if (last) return;
  const Duration pause = world_.between(shape.release_every / 4, shape.release_every * 7 / 4);
  world_.after(std::min(pause, kWeekEnds - world_.now()), [this] { publish(); });
}

void Pipelines::next_stage(std::size_t region, Duration delay, std::function<void()> stage) {
  world_.after(delay, [this, region, deployment = regions_[region].deployment, stage = std::move(stage)] {
    if (regions_[region].deployment == deployment) stage();
  });
}

// A deployment that fails is repeated by the next scheduled run.
void Pipelines::deploy(std::size_t region) {
  Region& state = regions_[region];
  state.deploying = true;
  Invocation invocation{Invocation::Kind::kPreDeploy, region, state.wanted};
  invocation.on_exit = [this, &state, region, release = state.wanted, deployment = ++state.deployment](bool succeeded) {
    if (state.deployment != deployment) return;
    if (!succeeded) {
      state.deploying = false;
    } else if (!state.scaled_to_zero && world_.strikes(world_.shape.canary_rate)) {
      try_canary(region, release);
    } else {
      roll_out(region, release, true);
    }
  };
  clients_.run(std::move(invocation));
}

void Pipelines::try_canary(std::size_t region, std::size_t release) {
  Instance* canary = instances_.start({region, release});
  world_.count(Count::kCanary);
  next_stage(region, world_.between(30min, 6h), [this, region, release, canary] {
    if (canary != nullptr && world_.random.chance(750)) return roll_out(region, release, true);
    if (canary != nullptr) instances_.stop(*canary);
    regions_[region].deploying = false;
  });
}

bool Pipelines::start_servers(std::size_t region, std::size_t release) {
  if (regions_[region].scaled_to_zero) return true;
  return instances_.start({region, release}) != nullptr &&
         (world_.random.chance(700) || instances_.start({region, release}) != nullptr);
}

void Pipelines::stop_servers(std::size_t region, const std::function<bool(const Instance&)>& chosen) {
  const auto is_chosen_server = [&](const Instance& one) {
    return one.region == region && one.role == Instance::Role::kServer && chosen(one);
  };
  for (Instance* instance : instances_.where(is_chosen_server)) instances_.stop(*instance);
}

// The vote may come while the old servers are still terminating.
void Pipelines::roll_out(std::size_t region, std::size_t release, bool votes) {
  Region& state = regions_[region];
  if (!start_servers(region, release)) {
    state.deploying = false;
    return;
  }
  state.deployed = release;
  world_.after(world_.between(1min, 40min), [this, region, began = world_.now()] {
    stop_servers(region, [&](const Instance& one) { return one.started_at < began; });
  });
  next_stage(region, world_.between(10min, 60min), [this, &state, region, release, votes] {
    state.deploying = false;
    if (votes) clients_.run({Invocation::Kind::kPostDeploy, region, release, world_.shape.timeout});
    if (state.wanted != release) deploy(region);
  });
}

void Pipelines::scheduled_run(std::size_t region) {
  world_.after(world_.shape.schedule_every, [this, region] { scheduled_run(region); });
  const Region& state = regions_[region];
  if (!state.up || state.deploying) return;
  if (state.wanted != state.deployed) return deploy(region);
  const Duration timeout = world_.random.chance(200) ? world_.shape.timeout : Duration{10min};
  clients_.run({Invocation::Kind::kPostDeploy, region, state.deployed, timeout, true});
}

void Pipelines::roll_back(std::size_t region, std::size_t release, bool with_pipeline) {
  world_.trace([&] {
    return party_of(region).value + " rolls back to " + world_.application.release(release).name.value +
           (with_pipeline ? "" : " without its pipeline");
  });
  Region& state = regions_[region];
  state.wanted = release;
  if (with_pipeline) return deploy(region);
  ++state.deployment;
  state.deploying = true;
  roll_out(region, release, false);
}

void Pipelines::scale_to_zero(std::size_t region, Duration duration) {
  Region& state = regions_[region];
  if (std::exchange(state.scaled_to_zero, true)) return;
  world_.trace([&] { return party_of(region).value + " scales to zero for " + describe(duration); });
  world_.count(Count::kScaleToZero);
  stop_servers(region, [](const Instance&) { return true; });
  world_.after(duration, [this, &state, region] {
    state.scaled_to_zero = false;
    if (state.up) start_servers(region, state.deployed);
  });
}

void Pipelines::take_down(std::size_t region, bool cleanly) {
  world_.trace([&] { return party_of(region).value + " goes down"; });
  Region& state = regions_[region];
  state.up = state.deploying = false;
  ++state.deployment;
  clients_.cancel(region);
  for (Instance* instance : instances_.where([&](const Instance& one) { return one.region == region; })) {
    cleanly ? instances_.stop(*instance) : instances_.lose(*instance);
  }
}

void Pipelines::bring_up(std::size_t region) {
  world_.trace([&] { return party_of(region).value + " comes up"; });
  regions_[region].up = true;
  deploy(region);
}

}  // namespace syzygy::fleet
