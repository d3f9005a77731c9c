#include "tests/sim/fleet/instances.h"

#include "round/relayed.h"
#include "round/view.h"

namespace syzygy::fleet {
namespace {

constexpr Duration kHeartbeat = kPresenceLease * 9 / 20;
constexpr Duration kSidecarRetryMax = 24s;

}  // namespace

Instances::Instances(World& world, Facts& facts, Safety& safety) : world_(world), facts_(facts), safety_(safety) {
  world_.after(kHeartbeat, [this] { heartbeat(); });
}

std::vector<Instance*> Instances::where(const std::function<bool(const Instance&)>& chosen) {
  std::vector<Instance*> found;
  for (Instance& instance : facts_.instances) {
    if (instance.state != Instance::State::kEnded && chosen(instance)) found.push_back(&instance);
  }
  return found;
}

bool Instances::passes_wait(const Start& start) {
  const Application& application = world_.application;
  const Release& release = application.release(start.release);
  if (!application.pending(release.migrations, Stage::kPreDeploy).empty()) return false;
  if (world_.shape.client_in(start.region) != Client::kCurrent) return true;
  // Registering a known set again changes nothing, so that call is saved.
  if (release.shares_name || facts_.told[start.release].count() < release.migrations) {
    world_.call(round::RegisterRelease{release.name, application.manifest_of(release)});
    facts_.told[start.release] = first_migrations(release.migrations);
  }
  const round::Compatibility answer = round::compatibility(world_.record(), release.name);
  safety_.check_can_deploy(start.release, answer);
  if (!answer.is_broken() || !start.fail_on_incompatible) return true;
  world_.count(Count::kStartRefused);
  return false;
}

Instance& Instances::create(const Start& start) {
  safety_.look_for_election();  // an earlier election must not be judged with this instance
  Instance& instance = facts_.instances.emplace_back();
  instance.name = world_.fresh_id("i");
  instance.region = start.region;
  instance.role = start.role;
  instance.release = start.release;
  instance.started_at = world_.now();
  world_.trace([&] { return facts_.describe(instance) + " starts"; });
  return instance;
}

void Instances::start_during_outage(std::size_t region, std::size_t release, Duration outage, Duration lifetime) {
  if (!world_.application.has_columns_of(world_.application.release(release))) return;
  Instance& instance = create({region, release, Instance::Role::kJob});
  instance.backing_off = instance.unseen = true;
  serve(instance);
  world_.count(Count::kStartDuringOutage);
  world_.after(outage + world_.between(1s, kSidecarRetryMax), [this, &instance] {
    instance.backing_off = false;
    if (instance.state != Instance::State::kEnded && !instance.partitioned) report(instance);
  });
  world_.after(outage + lifetime, [this, &instance] { stop(instance); });
}

void Instances::start_unreachable(std::size_t region, std::size_t release, Duration lifetime) {
  if (!world_.application.has_columns_of(world_.application.release(release))) return;
  Instance& instance = create({region, release, Instance::Role::kJob});
  instance.name.insert(0, round::kRelayedPrefix);
  instance.unreachable = instance.unseen = true;
  serve(instance);
  world_.count(Count::kUnreachable);
  world_.after(lifetime, [this, &instance] { stop(instance); });
}

bool Instances::relay(bool ends) {
  bool has_found = false;
  for (Instance& instance : facts_.instances) {
    if (!instance.unreachable) continue;
    round::Attend attend = attend_of(instance);
    attend.ended = instance.state == Instance::State::kEnded;
    if (attend.ended && (!ends || world_.record().gate.presences.find(instance.name) == nullptr)) continue;
    world_.call(attend);
    if (attend.ended) {
      instance.end_told_at = world_.now();
      continue;
    }
    has_found = has_found || !instance.heard_at;
    instance.contact_at = instance.heard_at = world_.now();
    facts_.has_reported[instance.region] = true;
  }
  return has_found;
}

Instance* Instances::start(const Start& start) {
  if (start.role != Instance::Role::kSecondService && !passes_wait(start)) {
    world_.trace([&] {
      return "wait fails for " + world_.application.release(start.release).name.value + " in " +
             party_of(start.region).value;
    });
    return nullptr;
  }
  Instance& instance = create(start);
  report(instance, start.replaces);
  if (!instance.heard_at) {  // a sidecar whose report is rejected lets its application start
    instance.unseen = true;
    serve(instance);
  }
  return instance.state == Instance::State::kEnded ? nullptr : &instance;
}

void Instances::serve(Instance& instance) {
  if (!world_.application.has_columns_of(facts_.release_of(instance))) return stop(instance);
  instance.state = Instance::State::kServing;
  instance.has_served = true;
}

round::Attend Instances::attend_of(const Instance& instance) const {
  round::Attend attend;
  attend.instance = instance.name;
  attend.party = party_of(instance.region);
  attend.release = facts_.release_of(instance).name;
  return attend;
}

void Instances::report(Instance& instance, Instance* replaces, const std::vector<Instance*>& batched) {
  if (instance.unreachable) return;
  const Instant now = world_.now();
  if (rejected_[instance.region]) {
    world_.call(round::RejectedReport{party_of(instance.region)});
    world_.count(Count::kRejectedReport);
    instance.contact_at = facts_.rejected_at = now;
    return;
  }
  round::Attend attend = attend_of(instance);
  if (replaces != nullptr) attend.replaces = replaces->name;
  for (const Instance* other : batched) attend.heard.push_back({other->name, now});
  const round::Reply reply = world_.call(std::move(attend));
  instance.contact_at = instance.heard_at = now;
  for (Instance* other : batched) other->contact_at = other->heard_at = now;
  if (replaces != nullptr) replaces->end_told_at = std::min(replaces->end_told_at, now);
  facts_.has_reported[instance.region] = true;

  if (instance.state != Instance::State::kStarting) return;
  if (reply.verdict == round::Verdict::kStop) {
    if (instance.started_at == now) world_.count(Count::kStartHeldBack);
    world_.trace([&] { return facts_.describe(instance) + " is held back"; });
    holding_back_ = *reply.round;
    return;
  }
  if (!world_.application.has_columns_of(facts_.release_of(instance))) {
    safety_.check_broken_start(instance, !reply.notice.empty());
  }
  serve(instance);
}

void Instances::stop(Instance& instance) {
  if (!is_reporting(instance)) return lose(instance);
  world_.trace([&] { return facts_.describe(instance) + " stops"; });
  round::Attend attend = attend_of(instance);
  attend.ended = true;
  world_.call(std::move(attend));
  instance.state = Instance::State::kEnded;
  instance.contact_at = instance.end_told_at = world_.now();
}

void Instances::lose(Instance& instance) {
  if (instance.state == Instance::State::kEnded) return;
  world_.trace([&] { return facts_.describe(instance) + " ends without a report"; });
  instance.state = Instance::State::kEnded;
}

void Instances::partition(Instance& instance, Duration duration) {
  world_.trace([&] { return facts_.describe(instance) + " is cut off from the daemon for " + describe(duration); });
  instance.partitioned = true;
  world_.after(duration, [this, &instance] {
    if (instance.state == Instance::State::kEnded) return;
    instance.partitioned = false;
    report(instance);
  });
}

void Instances::break_token(std::size_t region, Duration duration) {
  world_.trace(
      [&] { return "the sidecars in " + party_of(region).value + " have a wrong token for " + describe(duration); });
  rejected_[region] = true;
  world_.after(duration, [this, region] {
    rejected_[region] = false;
    for (Instance* instance : where([&](const Instance& one) { return one.region == region && !one.partitioned; })) {
      report(*instance);
    }
  });
}

void Instances::retry_held_back() {
  const round::Round* holder = round::holder(world_.record());
  if (holding_back_.empty() || (holder != nullptr && holder->id == holding_back_)) return;
  holding_back_ = {};
  world_.after(1s, [this] {
    for (Instance* instance : where([](const Instance& one) { return one.state == Instance::State::kStarting; })) {
      report(*instance);
    }
  });
}

bool Instances::is_heard(const Instance& instance) const {
  const round::Presence* known = world_.record().gate.presences.find(instance.name);
  return is_reporting(instance) && known != nullptr && !known->silent;
}

// The daemon buffers the heartbeats of instances whose lease is valid, and writes them with one report.
void Instances::heartbeat() {
  for (Instance* instance : where([&](const Instance& one) { return is_reporting(one) && !is_heard(one); })) {
    report(*instance);
  }
  std::vector<Instance*> accepted = where([&](const Instance& one) { return is_reporting(one); });
  if (!accepted.empty()) {
    Instance& last = *accepted.back();
    accepted.pop_back();
    report(last, nullptr, accepted);
  }
  for (Instance* instance : where([&](const Instance& one) { return rejected_[one.region] && !one.partitioned; })) {
    report(*instance);
  }
  world_.after(kHeartbeat, [this] { heartbeat(); });
}

}  // namespace syzygy::fleet
