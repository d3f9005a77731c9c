// transaction.cpp - one transaction under the fence, retried while its locks are refused.
//
// The server checks the claim and the history itself (Connection::require), so that a step needs no round trip between
// its BEGIN and its COMMIT. Only when a check fails does the applier read the rows, to say which.
#include <utility>

#include "applier/compare.h"
#include "applier/guarded_target.h"
#include "base/kill_point.h"

namespace syzygy::migration {

Sql<void> GuardedTarget::require_pending(const Context& context) {
  step_.requires_pending = true;
  auto done = db_->require(ledger_.is_pending(context.step.step));
  if (done && context.options.predecessor) done = db_->require(ledger_.is_done(*context.options.predecessor));
  return done;
}

Sql<void> GuardedTarget::pin_server() {
  if (db_->recovery() == nullptr || step_.same_server) return {};
  auto condition = db_->recovery()->same_server();
  if (!condition) return std::unexpected(condition.error());
  step_.same_server = std::move(*condition);
  return {};
}

Sql<void> GuardedTarget::one_attempt(const Context& context, const Transaction& transaction, const RunOptions& waits,
                                     const Body& body) {
  step_.requires_pending = false;
  step_.proof.reset();
  if (DdlGuarding* guarding = db_->ddl_guarding()) guarding->present(context.run.grant());
  auto done = db_->begin_write(transaction.prelude);
  if (done && checks_claim(transaction.guard)) done = ledger_.require_claim(context.run);
  if (done && step_.same_server) done = db_->require(*step_.same_server);
  if (done && step_.reached) done = db_->require(*step_.reached);
  if (done) done = body(waits);
  if (!done) return done;
  if (context.stop.stop_requested()) return std::unexpected(SqlError{SqlError::Kind::kCancelled, "stopped", "", 0});
  SYZYGY_KILL_POINT(transaction.points.before);
  done = db_->commit_unflushed(waits);
  if (!done && !done.error().origin) done.error().origin = Origin{Origin::Part::kCommit};
  if (done && transaction.flushes) {
    done =
        db_->flush(run_options(context, "COMMIT", YieldPolicy::kNever), step_.proof ? step_.proof : step_.same_server);
  }
  if (done) SYZYGY_KILL_POINT(transaction.points.after);
  return done;
}

Sql<ApplyResult> GuardedTarget::explain_unmet(const Context& context, Guard guard) {
  if (auto begun = db_->begin_read(); !begun) return std::unexpected(begun.error());
  const auto seen = read_history(context.run.round);
  db_->rollback();
  if (!seen) return std::unexpected(seen.error());
  if (!seen->prepared) return Changed{"the fence row is missing, because Syzygy's tables were removed"};
  const ClaimRow& claim = seen->claim;
  if (checks_claim(guard) && (claim.token != context.run.token || claim.incarnation != context.run.incarnation)) {
    return FencedOut{claim.token, false};
  }
  if (step_.requires_pending) {
    const Step& step = context.step.step;
    if (is_done(*seen, step)) {
      return Changed{"step " + step.id.value +
                     (step.direction == Direction::kUp ? " is already in the history"
                                                       : " is not in the history: there is nothing to revert")};
    }
    if (const BegunStep* mark = unfinished(*seen, step.id)) return Changed{left_unfinished(*mark)};
    if (const auto& before = context.options.predecessor; before && !is_done(*seen, *before)) {
      return Changed{"step " + before->id.value +
                     " was committed but is no longer in the history, as after a failover to " +
                     "an asynchronous standby; step " + step.id.value + " was not run"};
    }
  }
  return std::unexpected(
      SqlError{SqlError::Kind::kLost, "the server was restarted or replaced, or its history was changed", "", 0});
}

GuardedTarget::Ended GuardedTarget::in_transaction(const Context& context, const Transaction& transaction,
                                                   const Body& body) {
  const PlannedStep& step = context.step;
  const Left left = transaction.left;
  Waiting blind(options_, {});
  Waiting& waiting = transaction.waiting == nullptr ? blind : *transaction.waiting;
  for (int attempt = 1;; ++attempt) {
    if (context.stop.stop_requested()) return Cancelled{left == Left::kNothing};
    if (!db_->connected() && (break_glass_ || transaction.guard != Guard::kClaim)) {
      return Lost{{ErrorCode::kUnavailable,
                   "DATABASE_UNREACHABLE",
                   describe() + ": the connection was lost, which released its session lock",
                   {},
                   std::nullopt}};
    }
    if (auto connected = db_->connect(); !connected) return Lost{connected.error()};
    if (auto free = wait_until_free(context, waiting); !free) return result_of(free.error(), step, left);

    const auto began = Steady::now();
    const RunOptions waits =
        run_options(context, transaction.what, transaction.gives_way, transaction.announces ? attempt : 0);
    auto done = one_attempt(context, transaction, waits, body);
    if (done) return std::nullopt;
    db_->rollback();
    if (done.error().kind == SqlError::Kind::kUnmet) {
      auto result = explain_unmet(context, transaction.guard);
      if (result) return std::move(*result);
      done = std::unexpected(std::move(result.error()));
    }
    Refused refused = refusal(std::move(done.error()), transaction.statement, "the history update");
    if (!retries(context, refused, waiting, since(began))) return result_of(refused, step, left);
  }
}

}  // namespace syzygy::migration
