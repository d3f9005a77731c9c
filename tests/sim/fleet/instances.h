// instances.h - the application's instances, with `syzygy wait` before each and a sidecar beside it.
#pragma once

#include <functional>
#include <vector>

#include "tests/sim/fleet/facts.h"
#include "tests/sim/fleet/safety.h"

namespace syzygy::fleet {

class Instances {
 public:
  Instances(World& world, Facts& facts, Safety& safety);

  struct Start {
    std::size_t region = 0;
    std::size_t release = 0;
    Instance::Role role = Instance::Role::kServer;
    bool fail_on_incompatible = true;
    Instance* replaces = nullptr;  // through a persistent --instance-file
  };
  // nullptr if `wait` fails, or the application exits because a column is missing. The instance may be held back.
  Instance* start(const Start& start);
  // The daemon has just gone down for `outage`. The instance starts unreported.
  void start_during_outage(std::size_t region, std::size_t release, Duration outage, Duration lifetime);
  // It never reaches the daemon.
  void start_unreachable(std::size_t region, std::size_t release, Duration lifetime);
  // What an applier does about those: it reports the ones that run and, with `ends`, the end of the others. Returns
  // whether the daemon had not heard of one.
  bool relay(bool ends);
  void stop(Instance& instance);
  // It ends without a report.
  void lose(Instance& instance);
  void partition(Instance& instance, Duration duration);
  // The daemon rejects the region's reports for this long.
  void break_token(std::size_t region, Duration duration);

  // Lets the sidecars that are holding back their application ask again, if the run has ended.
  void retry_held_back();
  // Those that have not ended.
  std::vector<Instance*> where(const std::function<bool(const Instance&)>& chosen);
  [[nodiscard]] bool is_reporting(const Instance& instance) const {
    return instance.state != Instance::State::kEnded && !instance.partitioned && !instance.unreachable &&
           !instance.backing_off && !rejected_[instance.region];
  }
  // False also after an outage longer than the lease, until its next report.
  [[nodiscard]] bool is_heard(const Instance& instance) const;
  [[nodiscard]] bool any_rejected() const { return rejected_.any(); }

 private:
  bool passes_wait(const Start& start);
  Instance& create(const Start& start);
  [[nodiscard]] round::Attend attend_of(const Instance& instance) const;
  void report(Instance& instance, Instance* replaces = nullptr, const std::vector<Instance*>& batched = {});
  void serve(Instance& instance);
  void heartbeat();

  World& world_;
  Facts& facts_;
  Safety& safety_;
  RegionSet rejected_;
  RoundId holding_back_;
};

}  // namespace syzygy::fleet
