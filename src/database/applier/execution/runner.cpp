#include "applier/execution/runner.h"

#include <utility>

#include "applier/compare.h"
#include "applier/confinement.h"
#include "base/kill_point.h"

namespace syzygy::applier {
namespace {

bool checks_claim(StepGuard guard) { return guard == StepGuard::kClaim || guard == StepGuard::kClaimAndStepLock; }

}  // namespace

EarlyResult StepRunner::retry(const StepContext& context, const TransactionSpec& transaction,
                              const TransactionBody& body) {
  const Leftover left = transaction.left;
  LockWaiter unplanned(session(), reporter(), context, {});
  LockWaiter& waiter = transaction.waiter == nullptr ? unplanned : *transaction.waiter;
  for (int number = 1;; ++number) {
    if (context.stop.stop_requested()) return Cancelled{left == Leftover::kNothing};
    if (!db_.connected() && (session().in_break_glass() || transaction.guard != StepGuard::kClaim)) {
      return Lost{{ErrorCode::kUnavailable,
                   "DATABASE_UNREACHABLE",
                   db_.describe() + ": the connection was lost, which released its session lock",
                   {},
                   std::nullopt}};
    }
    if (auto connected = db_.connect(); !connected) return Lost{connected.error()};
    if (auto free = waiter.wait_until_free(); !free) return result_of(free.error(), left);

    const auto began = db::Steady::now();
    const db::RunOptions waits =
        reporter().run_options(context, transaction.what, transaction.yield, transaction.announces ? number : 0);
    auto done = attempt(context, transaction, waits, body);
    if (done) return std::nullopt;
    db_.rollback();
    if (done.error().kind == db::SqlError::Kind::kUnmet) {
      auto result = explain_unmet(transaction.guard);
      if (result) return std::move(*result);
      done = std::unexpected(std::move(result.error()));
    }
    Rejection refused = rejection_of(std::move(done.error()), transaction.statement, transaction.purpose);
    if (!waiter.retries(refused, db::since(began))) return result_of(refused, left);
  }
}

db::Sql<void> StepRunner::attempt(const StepContext& context, const TransactionSpec& transaction,
                                  const db::RunOptions& waits, const TransactionBody& body) {
  requires_pending_ = false;
  proof_.reset();
  auto done = begin(transaction);
  if (done) done = body(waits);
  if (done) done = confinement().require_own_schema();
  if (!done) return done;
  if (context.stop.stop_requested()) return std::unexpected(stopped_error());
  SYZYGY_KILL_POINT(transaction.kill_points.before);
  done = db_.commit_unflushed(waits);
  if (!done && !done.error().origin) done.error().origin = db::Origin{db::Origin::Part::kCommit};
  if (done && transaction.flushes) {
    done = db_.flush(reporter().run_options(context, "COMMIT", YieldPolicy::kNever), proof_ ? proof_ : same_server_);
  }
  if (done) SYZYGY_KILL_POINT(transaction.kill_points.after);
  return done;
}

db::Sql<void> StepRunner::begin(const TransactionSpec& transaction) {
  if (db::DdlGuarding* guarding = db_.ddl_guarding()) guarding->present(context_.run.grant());
  auto done = db_.begin_write(transaction.prelude);
  if (done && checks_claim(transaction.guard)) done = ledger_.require_claim(context_.run);
  if (done && same_server_) done = db_.require(*same_server_);
  if (done && reached_) done = db_.require(*reached_);
  return done;
}

db::Sql<ApplyResult> StepRunner::explain_unmet(StepGuard guard) {
  SYZYGY_TRY(db_.begin_read());
  const auto seen = services_.reader.read_history(context_.run.round);
  db_.rollback();
  if (!seen) return std::unexpected(seen.error());
  if (!seen->prepared) return Changed{"the fence row is missing, because Syzygy's tables were removed"};
  const history::ClaimRow& claim = seen->claim;
  if (checks_claim(guard) && (claim.token != context_.run.token || claim.incarnation != context_.run.incarnation)) {
    return FencedOut{claim.token, false};
  }
  if (requires_pending_) {
    const Step& step = context_.step.step;
    if (history::is_done(*seen, step)) {
      return Changed{"step " + step.id.value +
                     (step.direction == Direction::kUp ? " is already in the history"
                                                       : " is not in the history: there is nothing to revert")};
    }
    if (const history::BegunStep* mark = unfinished(*seen, step.id)) return Changed{left_unfinished(*mark)};
    if (const auto& before = context_.options.predecessor; before && !history::is_done(*seen, *before)) {
      return Changed{"step " + before->id.value +
                     " was committed but is no longer in the history, as after a failover to " +
                     "an asynchronous standby; step " + step.id.value + " was not run"};
    }
  }
  return std::unexpected(db::SqlError{db::SqlError::Kind::kLost,
                                      "the server was restarted or replaced, or its history was changed", "", 0});
}

db::Sql<void> StepRunner::require_pending() {
  requires_pending_ = true;
  auto done = db_.require(ledger_.is_pending(context_.step.step));
  if (done && context_.options.predecessor) done = db_.require(ledger_.is_done(*context_.options.predecessor));
  if (done && kept_.is_whole) done = db_.require(*kept_.is_whole);
  return done;
}

db::Sql<void> StepRunner::pin_server() {
  if (db_.recovery() == nullptr || same_server_) return {};
  same_server_ = SYZYGY_TRY(db_.recovery()->same_server());
  return {};
}

db::Sql<void> StepRunner::write_done(Duration took, const db::RunOptions& waits) {
  verify_done_after_flush();
  return services_.writer.write_done(context_, took, waits);
}

db::Sql<void> StepRunner::write_applied(Duration took, const db::RunOptions& waits) {
  verify_done_after_flush();
  return services_.writer.write_applied(context_.run, context_.step.step, took, waits);
}

ApplyResult StepRunner::record_applied(StepGuard guard, Leftover left, Duration took) {
  // The work is committed, so a request to stop must not keep it from being recorded.
  auto ended = retry(
      {context_.run, context_.step, context_.options, context_.progress, {}},
      {.kill_points = {"target_history_before_commit", "target_history_after_commit"}, .left = left, .guard = guard},
      [&](const db::RunOptions& waits) { return write_done(took, waits); });
  if (ended) return std::move(*ended);
  return Applied{took, context_.options.last};
}

void StepRunner::try_silently(const TransactionSpec& transaction, const TransactionBody& body) {
  static_cast<void>(retry({context_.run, context_.step, context_.options, {}, {}}, transaction, body));
}

}  // namespace syzygy::applier
