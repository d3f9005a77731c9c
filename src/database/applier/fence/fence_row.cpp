#include "applier/fence/fence_row.h"

#include <utility>

#include "applier/progress.h"

namespace syzygy::applier {
namespace {

Progress termination_of(const db::Blocker& blocker, const db::Sql<bool>& terminated) {
  const std::string& session = blocker.session;
  const auto result = [&](std::string text, CodedMessage coded) {
    return Progress{
        .kind = Progress::Kind::kTerminated, .text = std::move(text), .coded = std::move(coded), .blocker = blocker};
  };
  if (!terminated) {
    return result("could not terminate the session: " + terminated.error().message,
                  CodedMessage{"SESSION_NOT_TERMINATED", {{"session", session}}});
  }
  if (*terminated) return result("terminated: " + session, CodedMessage{"SESSION_TERMINATED", {{"session", session}}});
  return result("already ended: " + session, CodedMessage{"SESSION_ALREADY_ENDED", {{"session", session}}});
}

}  // namespace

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
  auto writer = SYZYGY_TRY(db.writer());
  return LockBusy{std::move(writer)};
}

db::Sql<void> write_claim(TargetSession& session, const history::ClaimRow& claim, const history::Ledger::Fence& fence) {
  const std::string& name = session.options().target;
  auto written = session.ledger().write_claim(claim, fence.claim);
  return written && fence.target.empty() && !name.empty() ? session.ledger().write_target(name) : written;
}

db::Sql<LockBusy> step_lock_busy(db::Driver& db) {
  auto holder = SYZYGY_TRY(db.step_lock_holder());
  return LockBusy{std::move(holder)};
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
  CodedMessage coded = blocker.break_glass ? CodedMessage{"BLOCKED_BY_BREAK_GLASS", {{"session", blocker.session}}}
                                           : CodedMessage{"BLOCKED_BY_APPLIER", {{"session", blocker.session}}};
  report(progress_, {.kind = Progress::Kind::kBlocked,
                     .text = "blocked by " + by + ": " + blocker.session,
                     .coded = std::move(coded),
                     .blocker = blocker,
                     .waited = std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - began_)});
  // An operator started the break-glass run deliberately, so only an operator may end it.
  if (policy_ != BlockedPolicy::kTerminate || blocker.pid == 0 || blocker.break_glass) return;
  const auto ended = db_.sessions()->terminate(blocker.pid);
  const Progress result = termination_of(blocker, ended);
  if (std::exchange(last_reported_, result.text) != result.text) report(progress_, result);
}

}  // namespace syzygy::applier
