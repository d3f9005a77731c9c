#include "applier/steps/non_transactional.h"

#include <algorithm>
#include <utility>

#include "applier/progress.h"
#include "applier/repeat.h"
#include "applier/statements.h"
#include "applier/steps/unit_runner.h"
#include "base/kill_point.h"

namespace syzygy::applier {

ApplyResult NonTransactionalOperation::apply() {
  if (runner_.session().in_break_glass()) return run_outside(true);  // the step lock is held already
  if (auto connected = db_.connect(); !connected) return Lost{connected.error()};
  if (!db_.why_no_step_lock().empty()) return run_outside(false);
  if (auto ended = take_step_lock()) return std::move(*ended);
  ApplyResult result = run_outside(true);
  if (!db_.connected()) return result;
  // If the lock cannot be released, closing the session releases it.
  if (auto released = db_.release_step_lock(); !released) db_.disconnect();
  return result;
}

EarlyResult NonTransactionalOperation::take_step_lock() {
  LockWaiter waiter = runner_.lock_waiter();
  for (int attempt = 1;; ++attempt) {
    if (context_.stop.stop_requested()) return Cancelled{true};
    auto held = db_.try_step_lock(db::StepLock::kShared);
    if (!held && held.error().kind == db::SqlError::Kind::kLost && attempt == 1) {
      // The session died while it was idle.
      db_.disconnect();
      if (auto again = db_.connect(); !again) return Lost{again.error()};
      continue;
    }
    if (!held) return runner_.result_of({held.error(), std::nullopt, "the step lock"}, Leftover::kNothing);
    if (*held) return std::nullopt;
    const Rejection busy{
        {db::SqlError::Kind::kRefused, "another run holds it", "", 0, std::nullopt, CodedMessage{"STEP_LOCK_HELD"}},
        std::nullopt,
        "the step lock"};
    if (waiter.pause_before_retry(busy)) continue;
    if (context_.stop.stop_requested()) return Cancelled{true};
    return runner_.result_of(busy, Leftover::kNothing);
  }
}

// REQUIRES: the step lock, if `fenced`.
ApplyResult NonTransactionalOperation::run_outside(bool fenced) {
  // Waiting for the first locks before the mark is written leaves nothing in doubt if the run ends meanwhile.
  LockWaiter waiter = runner_.lock_waiter(locks_of_unit(step_, 0));
  if (auto free = waiter.wait_until_free(); !free) return runner_.result_of(free.error(), Leftover::kNothing);
  if (fenced && db_.recovery() != nullptr) index_ = resumable_index(step_);
  std::size_t from = 0;
  if (auto ended = write_mark(fenced, from)) return std::move(*ended);
  if (runner_.tool_history().is_captured()) {
    if (const auto read = runner_.reader().reread(context_.run.round); !read) {
      return runner_.result_of({read.error(), std::nullopt, "the history update"}, Leftover::kSome);
    }
  }
  ApplyResult result = run_marked(fenced ? StepGuard::kStepLock : StepGuard::kClaim, from);
  if (auto* fenced_out = std::get_if<FencedOut>(&result)) fenced_out->after_effect = true;
  return result;
}

ApplyResult NonTransactionalOperation::run_marked(StepGuard guard, std::size_t from) {
  const auto started = db::Steady::now();
  if (from > 0) {
    report(context_.progress, Progress::Kind::kNotice,
           "resuming at statement " + std::to_string(from + 1) + " of " + std::to_string(step_.statements.size()) +
               "; an earlier run applied the preceding ones",
           CodedMessage{"STEP_RESUMED",
                        {{"position", std::to_string(from + 1)}, {"count", std::to_string(step_.statements.size())}}});
  }

  std::size_t finished = 0;
  if (auto done = run_remaining_statements(from, finished); !done) {
    return record_failed(guard, done.error(), finished);
  }
  SYZYGY_KILL_POINT("target_outside_statements_done");
  return runner_.record_applied(guard, Leftover::kSome, db::since(started));
}

// Sets `from` to the statement at which an earlier run is resumed.
EarlyResult NonTransactionalOperation::write_mark(bool fenced, std::size_t& from) {
  const history::RunInfo& run = context_.run;
  const TransactionBody begin = [&](const db::RunOptions& waits) -> db::Sql<void> {
    auto done = runner_.require_pending();
    if (done) done = runner_.tool_history().prepare_database(waits);
    if (done) done = runner_.pin_server();
    if (!done) return std::unexpected(done.error());
    const auto before = SYZYGY_TRY(ledger_.begun(step_.step.id));
    const bool same_way = before && before->direction == step_.step.direction;
    from = same_way ? first_left(step_, before->reached) : 0;
    done = ledger_.write_begun(run, step_.step);
    index_begun_ = index_ && same_way && before->reached == index_begun(step_);
    if (done && index_) done = ledger_.write_begun_ended(step_.step.id, kResumable);
    if (done && (from > 0 || index_begun_)) done = ledger_.write_reached(run, step_.step.id, before->reached);
    if (done) done = runner_.tool_history().write_begun(run, step_.step, waits);
    if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
    return done;
  };
  return runner_.in_transaction(
      {.kill_points = {"target_begun_before_commit", "target_begun_after_commit"},
       .guard = fenced && !runner_.session().in_break_glass() ? StepGuard::kClaimAndStepLock : StepGuard::kClaim},
      begin);
}

// `finished` is the number of statements known to be committed.
std::expected<void, Rejection> NonTransactionalOperation::run_remaining_statements(std::size_t from,
                                                                                   std::size_t& finished) {
  UnitRunner units(runner_);
  ReachedMarks marks(step_);
  finished = from;
  for (std::size_t i = 0; i < from; ++i) {
    if (!is_for_session(step_, i) || is_lock(step_, i) || sets_transaction(step_, i)) continue;
    SYZYGY_TRY(units.run(i, i + 1));
  }
  for (std::size_t i = from, end = 0; i < step_.statements.size(); i = end) {
    end = end_of_unit(step_, i);
    const auto runs = i == index_ ? begin_index(i) : db::Sql<bool>(true);
    if (!runs) return std::unexpected(Rejection{runs.error(), i, ""});
    if (*runs) SYZYGY_TRY(units.run(i, end));
    if (db_.in_transaction()) continue;
    finished = end;
    // The next run resumes here. If the file has set a role that may not write this, it resumes earlier.
    if (finished < step_.statements.size() && !index_) {
      static_cast<void>(ledger_.write_reached(context_.run, step_.step.id, marks.after(finished)));
    }
  }
  return {};
}

// False if the server has completed the statement of an earlier run, whose process did not live to record it.
db::Sql<bool> NonTransactionalOperation::begin_index(std::size_t index) {
  const bool done = SYZYGY_TRY(db_.recovery()->is_index_done(step_.analyses[index]));
  // An index that was there before is not this step's, and the statement says so. If the file has set a role that may
  // not write the mark, a later run treats the step's own index in the same way.
  if (!done) static_cast<void>(ledger_.write_reached(context_.run, step_.step.id, index_begun(step_)));
  return !done || !index_begun_;
}

ApplyResult NonTransactionalOperation::record_failed(StepGuard guard, const Rejection& refused, std::size_t finished) {
  const db::SqlError& error = refused.error;
  if (error.kind == db::SqlError::Kind::kLost) return runner_.result_of(refused, Leftover::kSome);
  db_.rollback();  // a transaction that the file itself began
  // The mark stays as it is, which says that the outcome is unknown.
  if (refused.unfinished) return runner_.result_of(refused, Leftover::kUnknownPart);
  const bool untouched =
      finished == 0 && !index_begun_ && error.kind == db::SqlError::Kind::kCancelled && error.message == kStopped;
  // A position, even that of the first statement, lets the next applier of this round resume a stopped step.
  const bool resumable = error.kind == db::SqlError::Kind::kCancelled && !leaves_unnamed_index(step_, finished);
  std::string reached = finished == 0 && !resumable ? "" : ReachedMarks(step_).after(finished);
  if (resumable && index_begun_) reached = index_begun(step_);
  // The author of a file that was meant to be atomic has not made it safe to repeat.
  const bool meant_atomic = std::ranges::any_of(step_.statements, &migration::Statement::implied);
  if (meant_atomic && finished > 0 && reached.empty()) return runner_.result_of(refused, Leftover::kCannotResume);
  // Roles that may not read the tables read the mark.
  const std::string& cause =
      error.without_rows.empty() || !error.coded.code.empty() ? error.message : error.without_rows;
  const TransactionBody mark = [&](const db::RunOptions&) {
    auto done = db_.reset_session();
    if (done && untouched) return ledger_.forget_begun(step_.step.id);
    if (done)
      done = ledger_.write_begun_ended(step_.step.id,
                                       resumable && !reached.empty() ? kResumable : std::string_view(cause));
    return done ? ledger_.write_reached(context_.run, step_.step.id, reached) : done;
  };
  // If this fails, the mark also stays, and the next applier reports an unknown outcome.
  runner_.try_silently({.kill_points = {"target_mark_before_commit", "target_mark_after_commit"},
                        .left = Leftover::kSome,
                        .guard = guard},
                       mark);
  if (untouched) return runner_.result_of(refused, Leftover::kNothing);
  // Not on SQLite, where INSERT OR FAIL keeps the rows before the one that failed.
  const bool undone = meant_atomic || (refused.statement == 0 && db_.recovery() != nullptr && fails_whole(step_, 0));
  if (undone && finished == 0 && !resumable) return runner_.result_of(refused, Leftover::kNothing);
  return runner_.result_of(refused, reached.empty() ? Leftover::kSome : Leftover::kResumes);
}

}  // namespace syzygy::applier
