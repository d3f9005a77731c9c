// incidents.h - everything that interrupts the routine, at random times of the week.
#pragma once

#include <optional>

#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/pipelines.h"

namespace syzygy::fleet {

class Incidents {
 public:
  Incidents(World& world, Facts& facts, Clients& clients, Instances& instances, Pipelines& pipelines, Operator& on_call)
      : world_(world),
        facts_(facts),
        clients_(clients),
        instances_(instances),
        pipelines_(pipelines),
        operator_(on_call) {}

  void begin();

 private:
  // Each incident gets a region that is up.
  void schedule(unsigned times, void (Incidents::*incident)(std::size_t region));
  std::optional<std::size_t> any_region();
  Instance* any_serving(std::size_t region);
  void run_job(std::size_t region, std::size_t release, Duration duration);
  [[nodiscard]] std::size_t newest_user_of(const Change& change) const;
  void start_during_run(const Changes& changes);
  void incident_during_run();

  bool try_rollback(std::size_t region, std::size_t release);
  void rollback(std::size_t region);
  void scale_down(std::size_t region);
  void lost_node(std::size_t region);
  void partition(std::size_t region);
  void unreachable_instance(std::size_t region);
  void wrong_token(std::size_t region);
  void outage(std::size_t region);
  void daemon_outage(std::size_t region);
  void pause(std::size_t region);
  void store_loss(std::size_t region);
  void override_gate(std::size_t region);
  void revert(std::size_t region);
  void abort_plans(std::size_t region);
  void second_service(std::size_t region);
  void add_region(std::size_t region);
  void retire_region(std::size_t region);

  World& world_;
  Facts& facts_;
  Clients& clients_;
  Instances& instances_;
  Pipelines& pipelines_;
  Operator& operator_;
};

}  // namespace syzygy::fleet
