// record_by_hand.cpp - records a step on an operator's word: one that was interrupted, or one that Syzygy never ran.
#include <utility>

#include "applier/guarded_target.h"

namespace syzygy::migration {

Sql<Result<void>> GuardedTarget::record_by_hand(const RunInfo& run, const Step& step, bool last,
                                                const AuditEntry& entry) {
  // A non-transactional step holds no row lock while it runs, only the lock of its session.
  const auto idle = db_->step_lock_free(StepLock::kExclusive);
  if (!idle) return std::unexpected(idle.error());
  if (!*idle) {
    db_->rollback();
    return Result<void>{
        failure(ErrorCode::kFailedPrecondition, "STEP_RUNS",
                "A migration is still running in " + describe() + "; rerun this command when it has ended.")};
  }
  if (const auto read = read_history(run.round); !read) return std::unexpected(read.error());
  const RunOptions waits{};  // must outlive the deferred writes
  auto written = write_done(run, step, last, Duration{0}, waits);
  kept_.reset();
  if (written) written = ledger_.write_audit(entry);
  if (written) written = db_->commit();
  if (!written) return std::unexpected(written.error());
  return Result<void>{};
}

Result<void> GuardedTarget::mark_applied(const RunInfo& run, const Step& step, std::string_view reason) {
  auto outcome = reading<Result<void>>("record step " + step.id.value, [&]() -> Sql<Result<void>> {
    if (auto begun = db_->begin_write(); !begun) return std::unexpected(begun.error());
    const auto fence = ledger_.lock_fence(false);
    if (!fence) return std::unexpected(fence.error());
    if (!*fence) return std::unexpected(SqlError{SqlError::Kind::kRefused, "the fence row is missing", "", 0});
    const auto applied = ledger_.is_applied(step.id);
    if (!applied) return std::unexpected(applied.error());
    if (*applied) {
      db_->rollback();
      return Result<void>{failure(ErrorCode::kAlreadyExists, "STEP_APPLIED",
                                  "Migration " + step.id.value + " is already applied in " + describe() + ".")};
    }
    return record_by_hand(run, step, false,
                          {"mark-applied", step.id, "recorded without running it", run.who, std::string(reason),
                           Instant{}, (*fence)->claim.token});
  });
  if (!outcome) return std::unexpected(outcome.error());
  return std::move(*outcome);
}

Result<void> GuardedTarget::record_begun(const RunInfo& run, const Step& step, bool last, std::string_view reason) {
  using Recorded = Result<void>;
  auto outcome = reading<Recorded>("record step " + step.id.value, [&]() -> Sql<Recorded> {
    const auto refuse = [&](ErrorCode code, std::string why, std::string message) {
      db_->rollback();
      return Recorded{failure(code, std::move(why), std::move(message))};
    };
    if (auto begun = db_->begin_write(); !begun) return std::unexpected(begun.error());
    const auto fence = ledger_.lock_fence(false);
    if (!fence) return std::unexpected(fence.error());
    const bool claimed =
        fence->has_value() && (*fence)->claim.token == run.token && (*fence)->claim.incarnation == run.incarnation;
    if (!run.incarnation.empty() && !claimed) {
      return refuse(ErrorCode::kAborted, "CLAIM_LOST",
                    describe() + " was claimed by another process; nothing was recorded. Rerun this command.");
    }
    const auto mark = ledger_.begun(step.id);
    if (!mark) return std::unexpected(mark.error());
    if (!fence->has_value() || !*mark || !(*mark)->ended.empty() || (*mark)->direction != step.direction) {
      return refuse(ErrorCode::kFailedPrecondition, "STEP_NOT_BEGUN",
                    "Step " + step.id.value + " is no longer marked as interrupted in " + describe() +
                        "; nothing was recorded. Check " + suggest(suggested::kHistory, options_.command_flags) + ".");
    }
    return record_by_hand(run, step, last,
                          {"adopt", step.id, "interrupted outside a transaction; verified as complete", run.who,
                           std::string(reason), Instant{}, (*fence)->claim.token});
  });
  if (!outcome) return std::unexpected(outcome.error());
  return std::move(*outcome);
}

}  // namespace syzygy::migration
