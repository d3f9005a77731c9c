#include "tests/sim/fleet/week.h"

#include "api/cause.h"
#include "tests/sim/fleet/incidents.h"

namespace syzygy::fleet {
namespace {

// Enough for the last incidents to end, the last release to reach every region, and the longest hold.
constexpr Instant kDropsDoneBy = kWeekEnds + std::chrono::days{7};

void count_expiries(World& world, const Facts& facts) {
  for (const Instance& instance : facts.instances) {
    if (instance.heard_at && facts.known_end(instance) < std::min(instance.end_told_at, world.now())) {
      world.count(Count::kExpiry);
    }
  }
}

}  // namespace

Week simulate_week(std::uint64_t seed, Options options) {
  World world(seed, options);
  Facts facts(world);
  Safety safety(world, facts);
  Instances instances(world, facts, safety);
  Clients clients(world, facts, safety);
  Pipelines pipelines(world, facts, clients, instances);
  Operator on_call(world, facts, safety, instances, clients);
  Incidents incidents(world, facts, clients, instances, pipelines, on_call);
  world.before_call = [&] { safety.look_for_election(); };
  clients.relay = [&](bool ends) { return instances.relay(ends); };

  world.trace([&] { return describe(world.shape); });
  incidents.begin();
  on_call.begin();
  pipelines.begin();
  const Application& application = world.application;
  while (true) {
    if (world.is_daemon_down()) world.advance();
    if (facts.store_lost && !facts.paused) break;  // the facts do not model what else the daemon has forgotten
    const std::vector<Caller> callers = clients.react();
    instances.retry_held_back();
    check_liveness(world, facts, callers);
    if (world.violation()) break;
    if (world.now() >= kWeekEnds) {
      const Changes left =
          application.pending(application.release(application.newest()).migrations, Stage::kPostDeploy);
      if (left.empty()) break;
      if (world.now() >= kDropsDoneBy) {
        world.fail(Property::kLiveness, application.describe(left) + " is still pending a week after the last " +
                                            "release. Status: " + api::cause_of(world.record()).text);
        break;
      }
    }
    world.advance();
  }
  count_expiries(world, facts);
  return {world.violation(), world.counts(), world.lines()};
}

}  // namespace syzygy::fleet
