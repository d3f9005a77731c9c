#include "applier/fence/fence_row.h"

#include <utility>

#include "applier/progress.h"

namespace syzygy::applier {

db::Sql<std::variant<history::Ledger::Fence, LockBusy>> take_fence_row(TargetSession& session) {
  db::Driver& db = session.db();
  auto begun = db.begin_write();
  auto fence = begun ? session.ledger().lock_fence(true) : std::unexpected(begun.error());
  if (fence && fence->has_value()) return std::move(**fence);
  db.rollback();
  if (fence) {
    return std::unexpected(db::SqlError{db::SqlError::Kind::kRefused,
                                        "the fence row of the application " + session.options().application +
                                            " is missing, because Syzygy's tables were removed; rerun this command",
                                        "", 0});
  }
  if (fence.error().kind != db::SqlError::Kind::kLockTimeout) return std::unexpected(fence.error());
  auto writer = db.writer();
  if (!writer) return std::unexpected(writer.error());
  return LockBusy{std::move(*writer)};
}

db::Sql<void> write_claim(TargetSession& session, const history::ClaimRow& claim, const history::Ledger::Fence& fence) {
  const std::string& name = session.options().target;
  auto written = session.ledger().write_claim(claim, fence.claim);
  return written && fence.target.empty() && !name.empty() ? session.ledger().write_target(name) : written;
}

db::Sql<LockBusy> step_lock_busy(db::Driver& db) {
  auto holder = db.step_lock_holder();
  if (!holder) return std::unexpected(holder.error());
  return LockBusy{std::move(*holder)};
}

db::Sql<std::optional<LockBusy>> check_step_lock(db::Driver& db, db::StepLock mode) {
  const auto free = db.step_lock_free(mode);
  if (free && *free) return std::nullopt;
  db.rollback();
  if (!free) return std::unexpected(free.error());
  return step_lock_busy(db);
}

void BlockerHandler::handle(const db::Blocker& blocker) {
  std::string by = blocker.break_glass ? "a break-glass run" : "the old applier";
  if (local_) by = "another run";
  report(progress_,
         {.kind = Progress::Kind::kBlocked, .text = "blocked by " + by + ": " + blocker.session, .blocker = blocker});
  // An operator started the break-glass run deliberately, so only an operator may end it.
  if (policy_ != BlockedPolicy::kTerminate || blocker.pid == 0 || blocker.break_glass) return;
  const auto ended = db_.sessions()->terminate(blocker.pid);
  std::string text = ended ? (*ended ? "terminated: " : "already ended: ") + blocker.session
                           : "could not terminate the session: " + ended.error().message;
  if (text == last_reported_) return;
  last_reported_ = text;
  report(progress_, {.kind = Progress::Kind::kTerminated, .text = std::move(text), .blocker = blocker});
}

}  // namespace syzygy::applier
