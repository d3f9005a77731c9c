#include "tests/sim/fleet/shape.h"

#include <array>
#include <initializer_list>

namespace syzygy::fleet {

PartyName party_of(std::size_t region) {
  constexpr std::array<const char*, kRegionsMax> kNames{"eu", "us", "ap", "sa"};
  return PartyName{kNames.at(region)};
}

Shape draw_shape(sim::Random& random) {
  const auto one_of = [&](std::initializer_list<Duration> all) { return all.begin()[random.below(all.size())]; };
  const auto sometimes = [&](unsigned per_mille, unsigned most) {
    return random.chance(per_mille) ? static_cast<unsigned>(random.between(1, most)) : 0;
  };
  Shape shape;
  shape.regions = static_cast<std::size_t>(random.between(2, kRegionsMax));
  shape.exec = random.chance(120);
  if (!shape.exec && random.chance(220)) shape.released_clients = random.between(1, (1 << kRegionsMax) - 1);
  // Votes for an opaque plan must agree on the quorum.
  if (!shape.exec && random.chance(300)) {
    const bool adds = shape.regions == 2 || (shape.regions < kRegionsMax && random.chance(400));
    shape.membership = adds ? Membership::kAddsRegion : Membership::kRetiresRegion;
  }
  shape.release_every = one_of({12h, 18h, 24h, 36h});
  shape.region_lag = one_of({10min, 2h, 6h, 12h});
  shape.schedule_every = one_of({8h, 12h, 24h});
  shape.hold = one_of({0h, 30min, 2h, 2h, 6h, 16h});
  shape.timeout = random.chance(600) ? shape.hold + 2h : Duration{10min};
  shape.vote_for = one_of({30h, 168h, 168h});
  shape.expire_after = one_of({0h, 0h, 1h, 6h});
  if (random.chance(200)) {
    shape.service = random.chance(500) ? SecondService::kDeclaredOnAdvice : SecondService::kDeclaredAlways;
  }
  shape.canary_rate = sometimes(400, 400);
  shape.failure_rate = sometimes(300, 200);
  shape.lost_applier_rate = shape.exec ? 0 : sometimes(300, 200);
  shape.start_during_run_rate = sometimes(400, 600);
  shape.rollbacks = sometimes(600, 4);
  shape.scale_downs = sometimes(300, 3);
  shape.lost_nodes = sometimes(350, 3);
  shape.partitions = sometimes(250, 3);
  shape.outages = sometimes(250, 2);
  shape.pauses = sometimes(150, 1);
  shape.overrides = sometimes(250, 3);
  shape.reverts = shape.exec ? 0 : sometimes(200, 2);
  shape.aborts = shape.exec ? 0 : sometimes(100, 3);
  shape.rejects_reports = random.chance(200);
  // The daemon attributes an instance to the set that its name has at its first accepted report. That is the right set
  // only if the report directly follows the instance's own `wait`.
  shape.reuses_names = shape.all_clients_current() && !shape.rejects_reports &&
                       (shape.partitions == 0 || shape.expire_after == 0h) && random.chance(200);
  shape.incident_during_run_rate = sometimes(400, 400);
  shape.slow_step_rate = sometimes(400, 500);
  // Facts::known_end() does not model how an outage postpones expiry.
  if (!shape.reuses_names && shape.expire_after == 0h) shape.daemon_outages = sometimes(500, 4);
  // Earlier clients do not look for their locks.
  if (shape.all_clients_current() && !shape.reuses_names) shape.unreachable_instances = sometimes(400, 3);
  // A revert rests on no vote, and so passes the pause that replaces the lost one.
  shape.loses_store = shape.reverts == 0 && !shape.exec && random.chance(150);
  return shape;
}

std::string describe(Duration duration) {
  const auto minutes = std::chrono::duration_cast<std::chrono::minutes>(duration).count();
  return std::to_string(minutes / 60) + "h" + (minutes % 60 == 0 ? "" : std::to_string(minutes % 60) + "m");
}

std::string describe(const Shape& shape) {
  std::string text = std::to_string(shape.regions) + " regions, hold " + describe(shape.hold) + ", timeout " +
                     describe(shape.timeout) + ", votes last " + describe(shape.vote_for) + ", presence lease " +
                     describe(kPresenceLease);
  if (shape.expire_after > 0h) text += ", expiry after " + describe(shape.expire_after);
  if (shape.exec) text += ", exec";
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    if (shape.released_clients[region]) text += ", released client in " + party_of(region).value;
  }
  return text;
}

}  // namespace syzygy::fleet
