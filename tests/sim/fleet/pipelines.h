// pipelines.h - continuous delivery as in docs/regions.md. Releases reach the regions one after another and overlap.
// Each region runs pre-deploy, rolls out and votes, and repeats its post-deploy call on a schedule.
#pragma once

#include <array>
#include <cstdint>
#include <functional>

#include "tests/sim/fleet/clients.h"
#include "tests/sim/fleet/instances.h"

namespace syzygy::fleet {

class Pipelines {
 public:
  Pipelines(World& world, Facts& facts, Clients& clients, Instances& instances)
      : world_(world), facts_(facts), clients_(clients), instances_(instances) {}

  // Starts release 0 in the first regions, and the sequence of releases.
  void begin();

  // Without the pipeline, as with `kubectl rollout undo`, the region's vote stays until its next scheduled run.
  void roll_back(std::size_t region, std::size_t release, bool with_pipeline);
  void scale_to_zero(std::size_t region, Duration duration);
  // A region that is down runs no pipeline. Its servers stop, with or without a report.
  void take_down(std::size_t region, bool cleanly);
  void bring_up(std::size_t region);

  [[nodiscard]] bool is_up(std::size_t region) const { return regions_[region].up; }
  [[nodiscard]] std::size_t release_in(std::size_t region) const { return regions_[region].deployed; }

 private:
  struct Region {
    bool up = false;
    bool scaled_to_zero = false;
    bool deploying = false;
    std::size_t wanted = 0;
    std::size_t deployed = 0;
    std::uint64_t deployment = 0;  // a newer one cancels the remaining stages of the last
  };

  void publish();
  void deploy(std::size_t region);
  void try_canary(std::size_t region, std::size_t release);
  void roll_out(std::size_t region, std::size_t release, bool votes);
  bool start_servers(std::size_t region, std::size_t release);
  void stop_servers(std::size_t region, const std::function<bool(const Instance&)>& chosen);
  void scheduled_run(std::size_t region);
  // Runs the next stage of the region's deployment, unless that has been cancelled by then.
  void next_stage(std::size_t region, Duration delay, std::function<void()> stage);

  World& world_;
  Facts& facts_;
  Clients& clients_;
  Instances& instances_;
  std::array<Region, kRegionsMax> regions_;
};

}  // namespace syzygy::fleet
