// record_begun.cpp - records a non-transactional step that was interrupted, after an operator has verified its result.
#include <utility>

#include "applier/guarded_target.h"

namespace syzygy::migration {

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
    // Such a step holds no row lock while it runs, only the lock of its session.
    const auto idle = db_->step_lock_free(StepLock::kExclusive);
    if (!idle) return std::unexpected(idle.error());
    if (!*idle) {
      return refuse(ErrorCode::kFailedPrecondition, "STEP_RUNS",
                    "A migration is still running in " + describe() + "; rerun this command when it has ended.");
    }
    if (const auto read = read_history(run.round); !read) return std::unexpected(read.error());
    auto written = write_done(run, step, last, Duration{0});
    kept_.reset();
    if (written) {
      written = ledger_.write_audit({"adopt", step.id, "interrupted outside a transaction; verified as complete",
                                     run.who, std::string(reason), Instant{}, (*fence)->claim.token});
    }
    if (written) written = db_->commit();
    if (!written) return std::unexpected(written.error());
    return Recorded{};
  });
  if (!outcome) return std::unexpected(outcome.error());
  return std::move(*outcome);
}

}  // namespace syzygy::migration
