// instance_relay.h - reports to the daemon the instances that cannot do so themselves, and that show their release in
// the database instead (PROTOCOL.md, "Unreported instances"). The daemon decides whether they hold a step.
//
// Belongs to the thread that uses the target.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "applier/target.h"
#include "client/cpp/client.h"
#include "workflow/context.h"

namespace syzygy::workflow {

class InstanceRelay {
 public:
  // The arguments must outlive it. Without a `target`, it does nothing.
  InstanceRelay(const Context& context, Client& client, applier::Target* target)
      : context_(context), client_(client), target_(target) {}

  // Before a run joins. It also ends the reports of releases that have stopped, which can take a few seconds, unless
  // the run is pre-deploy. Best effort.
  void begin();
  // While instances hold the run's round. The same without a wait, and at most every few seconds.
  void follow();
  // Before a gated step, which must not start if this fails. Errors: those of the database and the daemon.
  Result<void> report(const Bound& bound);

 private:
  using Shown = std::optional<std::vector<applier::ShownRelease>>;

  Result<Shown> report_shown(const Bound& bound);
  // Whether a release that is no longer shown may still get another holder.
  Result<bool> reconcile();
  [[nodiscard]] Bound brief_bound() const;
  void warn_once(const std::string& text);

  const Context& context_;
  Client& client_;
  applier::Target* target_;
  std::map<std::string, BootTime> missing_since_;  // by instance
  std::set<std::string> warned_;
  BootTime follow_at_{};
};

}  // namespace syzygy::workflow
