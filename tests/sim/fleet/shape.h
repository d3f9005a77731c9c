// shape.h - the settings of one simulated week, drawn from its seed. Most weeks have only some kinds of trouble,
// because constant trouble would keep the gate closed and hide what happens when it opens.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "tests/sim/random.h"

namespace syzygy::fleet {

using namespace std::chrono_literals;

inline constexpr std::size_t kRegionsMax = 4;
using RegionSet = std::bitset<kRegionsMax>;
PartyName party_of(std::size_t region);

// The leases are long so that a week needs few heartbeats. No rule of the gate depends on their length.
inline constexpr Duration kProcessLease = 3h;
inline constexpr Duration kPresenceLease = 6h;

enum class Client : std::uint8_t {
  kCurrent,   // sends its manifest and the history, and accepts prefixes
  kReleased,  // does none of that
  kExec,      // runs another tool under an opaque plan
};

enum class Membership : std::uint8_t { kFixed, kAddsRegion, kRetiresRegion };
enum class SecondService : std::uint8_t { kNone, kDeclaredOnAdvice, kDeclaredAlways };

struct Shape {
  std::size_t regions = 0;  // at the start
  Membership membership = Membership::kFixed;
  bool exec = false;
  RegionSet released_clients;
  Duration release_every{0};
  Duration region_lag{0};  // between the arrival of a release in one region and in the next
  Duration schedule_every{0};
  Duration hold{0};
  Duration timeout{0};  // of a pipeline's post-deploy call
  Duration vote_for{0};
  Duration expire_after{0};  // 0: silent instances do not expire
  SecondService service = SecondService::kNone;
  bool reuses_names = false;
  bool rejects_reports = false;
  bool loses_store = false;  // during a pause. The week then ends when the operator resumes

  // Per mille.
  unsigned canary_rate = 0;
  unsigned failure_rate = 0;
  unsigned lost_applier_rate = 0;
  unsigned start_during_run_rate = 0;
  unsigned incident_during_run_rate = 0;  // a rollback or a pause
  unsigned slow_step_rate = 0;

  // Incidents per week.
  unsigned rollbacks = 0;
  unsigned scale_downs = 0;
  unsigned lost_nodes = 0;
  unsigned partitions = 0;
  unsigned outages = 0;  // of a region
  unsigned daemon_outages = 0;
  unsigned pauses = 0;
  unsigned overrides = 0;
  unsigned reverts = 0;
  unsigned aborts = 0;
  unsigned unreachable_instances = 0;  // that never reach the daemon

  [[nodiscard]] Client client_in(std::size_t region) const {
    return exec ? Client::kExec : released_clients[region] ? Client::kReleased : Client::kCurrent;
  }
  [[nodiscard]] bool all_clients_current() const { return !exec && released_clients.none(); }
};

Shape draw_shape(sim::Random& random);
std::string describe(const Shape& shape);
std::string describe(Duration duration);  // "2h30m"

}  // namespace syzygy::fleet
