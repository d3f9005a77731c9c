// operator.h - the operator: deliberate commands, and a regular look at `syzygy status`.
//
// The operator runs the first advice of the status without thinking, so it excuses no violation. Later advice is
// conditional ("after checking that ..."), and is followed only if its condition is true.
#pragma once

#include "api/cause.h"
#include "tests/sim/fleet/clients.h"
#include "tests/sim/fleet/instances.h"

namespace syzygy::fleet {

class Operator {
 public:
  Operator(World& world, Facts& facts, Safety& safety, Instances& instances, const Clients& clients)
      : world_(world), facts_(facts), safety_(safety), instances_(instances), clients_(clients) {}

  // Sets expiry and compatibility as the week's shape says, and starts looking at the status.
  void begin();

  // Asks can-deploy. If the daemon cannot tell, the operator compares the release with the schema.
  bool can_deploy(std::size_t release);
  void excuse(std::size_t region, Duration duration);
  // The gate stays paused until the status advises resuming after this time.
  void pause(Duration duration);
  // False if no migration is waiting.
  bool open_gate();
  // False if the daemon refuses.
  bool withdraw_vote(std::size_t region);
  void abort_plans();

 private:
  // The gated changes that the status lists as waiting.
  [[nodiscard]] Changes waiting_changes() const;
  void look_at_status();
  void run_first_advice(const api::NextCommand& advice);
  void consider(const api::NextCommand& advice, const api::Cause& cause);
  void confirm_gone(std::size_t region, const api::NextCommand& advice);
  void resolve();
  void run_gate_advice(const api::NextCommand& advice);
  template <class Command>
  round::Reply send(Command command);

  World& world_;
  Facts& facts_;
  Safety& safety_;
  Instances& instances_;
  const Clients& clients_;
  Instant incident_ends_;
};

}  // namespace syzygy::fleet
