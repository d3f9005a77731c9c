// facts.h - what the instances, the pipelines and the operator did. Each records its own actions after the daemon has
// answered. The properties (safety.h, liveness.h) are judged from these facts, not from the daemon's record.
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/fleet/world.h"

namespace syzygy::fleet {

struct Instance {
  enum class State : std::uint8_t { kStarting, kServing, kEnded };  // only kServing queries the database
  enum class Role : std::uint8_t { kServer, kJob, kSecondService };

  std::string name;
  std::size_t region = 0;
  Role role = Role::kServer;
  std::size_t release = 0;  // not of the second service
  Instant started_at;
  State state = State::kStarting;
  bool has_served = false;
  bool partitioned = false;
  bool unreachable = false;           // it never reports, but shows its release in the database
  bool backing_off = false;           // it started during an outage, and its sidecar has not retried yet
  std::optional<Instant> contact_at;  // its last report that reached the daemon, accepted or not
  std::optional<Instant> heard_at;    // its last accepted report
  Instant end_told_at = kNever;       // by its sidecar, its successor or the operator
  bool unseen = false;  // the daemon could not know of it when the gate was last asked, or when it started later
};

struct Vote {
  std::size_t release = 0;
  RegionSet quorum;  // the regions that its --quorum counted
  Instant until;
  MigrationSet told;  // the migrations that the daemon must count it for; a released client names only its plan
  std::vector<Instant> since =
      {};  // by migration: from when the region has voted for it without a break, at the latest
};

// `gate --open`: it names the instances that had started, for the changes that were waiting.
struct Override {
  Instant at;
  Changes changes;
};

struct Facts {
  explicit Facts(const World& shared) : world(shared) {}

  const World& world;
  std::deque<Instance> instances;
  RegionSet quorum;  // the regions that the pipelines' --quorum counts now
  RegionSet has_reported;
  std::array<std::optional<Vote>, kRegionsMax> votes;
  std::array<Instant, kRegionsMax> excused_until{};
  std::map<std::size_t, MigrationSet> told;  // by release: the migrations that a client has told the daemon it ships
  MigrationSet service_compatible;
  std::optional<Instant> rejected_at;  // the last rejected report
  std::optional<Override> last_override;
  bool paused = false;
  bool store_lost = false;      // since then, the daemon may not know what it was told
  bool applier_asks = false;    // the current run has asked the gate, and will again before each drop
  std::optional<Change> begun;  // the change that it last asked for

  [[nodiscard]] const Release& release_of(const Instance& instance) const {
    const Application& application = world.application;
    return instance.role == Instance::Role::kSecondService ? application.service()
                                                           : application.release(instance.release);
  }
  [[nodiscard]] std::string describe(const Instance& instance) const {
    return instance.name + " (" + release_of(instance).name.value + " in " + party_of(instance.region).value + ")";
  }
  // When the daemon may count the instance as ended, unless it reports again. REQUIRES: it has been heard.
  [[nodiscard]] Instant known_end(const Instance& instance) const {
    const Duration expiry = world.shape.expire_after;
    return std::min(instance.end_told_at, expiry > 0h ? *instance.heard_at + kPresenceLease + expiry : kNever);
  }
  [[nodiscard]] RegionSet excused(Instant at) const {
    RegionSet regions;
    for (std::size_t region = 0; region < kRegionsMax; ++region) regions[region] = excused_until[region] > at;
    return regions;
  }
};

}  // namespace syzygy::fleet
