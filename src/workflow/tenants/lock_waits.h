// lock_waits.h - shows in `status` and on the dashboard that a tenant waits for a lock, and for which session.
//
// A run with a round reports the wait as that round's progress, like a wait of the lead. A run in which tenants only
// catch up has no round, so the wait goes into its report of the tenants. Belongs to the thread of the pass.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "applier/target.h"
#include "base/activity.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

class TenantLockWaits {
 public:
  // Gets nullopt when the wait has ended.
  using ToReport = std::function<void(std::optional<activity::TenantWait>)>;

  // `to_round` is empty without a round.
  TenantLockWaits(applier::OnProgress to_round, ToReport to_report)
      : to_round_(std::move(to_round)), to_report_(std::move(to_report)) {}

  // Takes all progress of the tenant that is being migrated.
  void note(const Tenant& tenant, const applier::Progress& progress);
  void end_wait();

 private:
  applier::OnProgress to_round_;
  ToReport to_report_;
  std::optional<applier::Progress::Kind> shown_;  // the kind of the wait that is being shown
};

}  // namespace syzygy::workflow
