#include "workflow/tenants/lock_waits.h"

#include "workflow/text/progress.h"

namespace syzygy::workflow {

void TenantLockWaits::note(const Tenant& tenant, const applier::Progress& progress) {
  using Kind = applier::Progress::Kind;
  if (to_proto("", 0, progress).kind() != v1::StepProgress::KIND_LOCK_WAIT) {
    // The next attempt after a lock timeout starts its statements before it has the lock.
    const bool is_retry = progress.kind == Kind::kStatement && shown_ == Kind::kLockTimeout;
    if (!is_retry && progress.kind != Kind::kWarning && progress.kind != Kind::kNotice) end_wait();
    return;
  }
  shown_ = progress.kind;
  db::Blocker blocker = progress.blocker.value_or(db::Blocker{});
  // The daemon advises to terminate this pid in the lead's database, where it may be another session than in a shard.
  if (!tenant.database.empty()) blocker.pid = 0;
  if (!to_round_)
    return to_report_(activity::TenantWait{tenant.name, blocker.session, static_cast<std::uint32_t>(blocker.pid)});
  // A round's progress has no field for the tenant, but the daemon shows this description.
  blocker.session = (blocker.session.empty() ? "a session" : blocker.session) + " in tenant " + tenant.name;
  applier::Progress named = progress;
  named.blocker = std::move(blocker);
  to_round_(named);
}

void TenantLockWaits::end_wait() {
  if (!std::exchange(shown_, std::nullopt)) return;
  if (to_round_) return to_round_(applier::Progress{});
  to_report_(std::nullopt);
}

}  // namespace syzygy::workflow
