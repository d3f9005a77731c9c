#include "applier/backfill/loop.h"

#include <algorithm>
#include <utility>

#include "applier/progress.h"
#include "base/escaping.h"
#include "db/backfilling.h"
#include "db/counting.h"

namespace syzygy::applier {
namespace {

constexpr Duration kRowWait{20};          // for a locked row, while the batch holds others
constexpr Duration kHeartbeatEvery{500};  // unless batches are committed
constexpr Duration kShowEvery{200};
constexpr Duration kSampleTimeMax{500};  // it holds the locks of its rows meanwhile

std::string waiting_reason(const history::BackfillRecord& record) {
  if (record.control != history::BackfillControl::kPause) return record.throttle.detail;
  return "paused by " + record.changed_by + (record.reason.empty() ? "" : " (" + record.reason + ")");
}

// An operator's cancellation, or a shorter timeout in the URL, has the same state but comes earlier.
bool has_overrun(const db::Driver& db, const Batch& batch, const db::SqlError& error, Duration took) {
  return batch.time_max && took >= *batch.time_max && error.kind == db::SqlError::Kind::kRefused &&
         db.classify(error.state) == db::ErrorClass::kQueryCanceled;
}

Micros micros_since(db::Steady::time_point start) {
  return std::chrono::duration_cast<Micros>(db::Steady::now() - start);
}

}  // namespace

BackfillLoop::BackfillLoop(StepRunner& runner, history::BackfillRecord& record, BackfillCursor& cursor, Setup setup)
    : runner_(runner),
      record_(record),
      cursor_(cursor),
      setup_(std::move(setup)),
      deadline_(setup_.time_max),
      callbacks_(runner.reporter().run_options(context_, setup_.what, YieldPolicy::kNever)),
      signals_(db_, runner.session().ledger(), options_.backfill, in_background()),
      size_(cursor.limits(), options_.backfill.batch_time),
      report_at_(options_.report_after) {}

BackfillLoop::Ending BackfillLoop::run() {
  if (record_.done > 0) {
    report(context_.progress, Progress::Kind::kNotice,
           "resuming at " + std::string(record_.unit()) + " " + std::to_string(record_.done) + " of " +
               std::to_string(record_.total) + ": " + setup_.what,
           CodedMessage{"BACKFILL_RESUMED",
                        {{"unit", std::string(record_.unit())},
                         {"position", std::to_string(record_.done)},
                         {"count", std::to_string(record_.total)}}});
  }
  EarlyResult refused = changes_.start(record_.settings);
  if (!refused && record_.done == 0) refused = check_size_of_copy();
  Ending ending = refused ? Ending{std::move(*refused)} : loop();
  const auto* end = std::get_if<BackfillEnd>(&ending);
  const bool is_complete = end != nullptr && *end == BackfillEnd::kComplete;
  changes_.finish(is_complete);
  if (is_complete) {
    runner_.pin_progress(cursor_.is_current());
  } else {
    release(ending);
  }
  return ending;
}

// Only running the statement shows which rows it really changes, with their cascades and triggers. Without an answer,
// as for a locked row, the batches begin, and stop at the limit.
EarlyResult BackfillLoop::check_size_of_copy() {
  const std::optional<SampleBatch> sample = changes_.may_exceed_limit(record_.total) ? cursor_.sample() : std::nullopt;
  if (!sample) return std::nullopt;
  const TransactionBody body = [&](const db::RunOptions& waits) -> db::Sql<void> {
    SYZYGY_TRY(changes_.begin());
    SYZYGY_TRY(db_.table_locking()->limit_lock_wait(kRowWait));
    SYZYGY_TRY(db_.backfilling().limit_statement_time(kSampleTimeMax));
    SYZYGY_TRY(cursor_.submit(sample->batch, setup_.index, waits));
    SYZYGY_TRY(changes_.end_sample(sample->scale));
    return db_.require({"false"});  // so that the server rolls back at once
  };
  const TransactionSpec transaction{.kill_points = {"target_changes_before_commit", "target_changes_after_commit"},
                                    .left = Leftover::kResumes,
                                    .guard = setup_.guard,
                                    .flushes = false};
  auto tried = runner_.attempt(transaction, callbacks_, body);
  db_.rollback();
  if (tried) return std::nullopt;
  const db::SqlError& error = tried.error();
  const bool is_interrupted = error.kind == db::SqlError::Kind::kLost || error.kind == db::SqlError::Kind::kCancelled;
  if (!is_interrupted && error.state != db::ChangeLog::kGapRefused) return std::nullopt;
  return changes_.recover(runner_.result_of({error, std::nullopt, "a sample of the rows"}, Leftover::kResumes));
}

BackfillLoop::Ending BackfillLoop::loop() {
  for (;;) {
    if (context_.stop.stop_requested()) return ApplyResult{Cancelled{false}};
    if (!waiter_) waiter_.emplace(runner_.lock_waiter());
    const auto began = db::Steady::now();
    Turn taken = turn();
    if (!taken) db_.rollback();
    if (!taken && taken.error().kind == db::SqlError::Kind::kUnmet) taken = explain_unmet();
    if (taken) {
      if (*taken) return std::move(**taken);
      continue;
    }
    if (taken.error().kind == db::SqlError::Kind::kCancelled) return ApplyResult{Cancelled{false}};
    size_.conflicted();
    Rejection refused = rejection_of(std::move(taken.error()), setup_.index, "the history update");
    if (!waiter_->retries(refused, db::since(began))) {
      if (refused.error.kind == db::SqlError::Kind::kCancelled) return ApplyResult{Cancelled{false}};
      auto ended = changes_.recover(runner_.result_of(refused, Leftover::kResumes));
      if (!ended) continue;
      const auto* const failed = std::get_if<StepFailed>(&*ended);
      if (failed != nullptr && !failed->sql_state.empty() && refused.error.coded.code.empty())
        error_without_rows_ = refused.error.without_rows;
      return std::move(*ended);
    }
  }
}

BackfillLoop::Turn BackfillLoop::turn() {
  const bool paused = record_.control == history::BackfillControl::kPause;
  if (record_.control == history::BackfillControl::kCancel) return Ending{BackfillEnd::kCancelled};
  if (paused && in_background()) return Ending{BackfillEnd::kUnavailable};  // others may be queued
  if (deadline_.over()) return Ending{BackfillEnd::kStopped};
  waiter_->set_limit(options_.lock_timeout);
  const activity::Throttle before = record_.throttle.by;
  if (!paused && (!signals_valid_ || signals_valid_->over())) {
    record_.throttle = SYZYGY_TRY(signals_.read());
    signals_valid_.emplace(signals_.interval());
    if (!record_.throttle.warning.empty())
      runner_.reporter().warn_once(context_.progress, sanitize_line(record_.throttle.warning));
  }
  if (before != record_.throttle.by || db::since(committed_) >= kHeartbeatEvery) SYZYGY_TRY(commit(nullptr));
  if (!paused && record_.throttle.by == activity::Throttle::kNone) return run_batch();
  announce();
  static_cast<void>(db::pause(std::min(signals_.interval(), kHeartbeatEvery), context_.stop));
  // The estimate includes the time that the throttle takes, but not an operator's pause.
  if (paused) measured_ = db::Steady::now();
  return std::nullopt;
}

BackfillLoop::Turn BackfillLoop::run_batch() {
  auto batch = SYZYGY_TRY(cursor_.next(size_.next()));
  if (!batch) return Ending{BackfillEnd::kComplete};
  Batch& next = *batch;
  if (!next.waits_long) {
    waiter_->set_limit(kRowWait);
    next.time_max = size_.time_max();
  }
  const auto began = db::Steady::now();
  if (auto done = commit(&next); !done) {
    if (!has_overrun(db_, next, done.error(), db::since(began))) return std::unexpected(done.error());
    db_.rollback();
    size_.overran();
    return std::nullopt;
  }
  // No row is locked while the counters are read, and smaller batches would only read them more often.
  const Micros counting = db_.counting() == nullptr ? Micros{0} : db_.counting()->reading_time();
  const Micros took = std::max(Micros{1}, micros_since(began) - counting);
  waiter_.reset();
  size_.committed(took, db_.latency());
  announce();

  // Leaves time for other queries, the standbys and claimers. With a single writer, the application polls for the
  // lock, and needs a gap that it will not miss.
  const Duration worked = std::min(std::chrono::ceil<Duration>(took), options_.backfill.batch_time);
  static_cast<void>(db::pause(std::max(Duration{1}, db_.has_single_writer() ? worked : worked / 8), context_.stop));
  return std::nullopt;
}

db::Sql<void> BackfillLoop::commit(const Batch* batch) {
  history::BackfillRecord after = record_;
  RateMeter rate = rate_;
  const auto now = db::Steady::now();
  if (batch != nullptr) {
    after.position = batch->position;
    after.done = batch->done;
    after.total = batch->total;
    rate.add(after.done - std::min(record_.done, after.done), micros_since(measured_));
    // The first batch alone would suggest that it takes no time.
    if (measured_ != began_) after.rate = rate.per_second();
  }
  const TransactionBody body = [&](const db::RunOptions& waits) {
    auto done = setup_.recorded ? backfills_.require_worker(record_) : db::Sql<void>{};
    if (done) done = db_.require(cursor_.is_current());
    if (done && setup_.recorded) done = backfills_.write_progress(after);
    if (batch == nullptr) return done;
    if (done) done = changes_.begin();
    if (done && db_.table_locking() != nullptr) done = db_.table_locking()->limit_lock_wait(waiter_->limit());
    if (done && batch->time_max) done = db_.backfilling().limit_statement_time(*batch->time_max);
    if (done) done = cursor_.submit(*batch, setup_.index, waits);
    return done ? changes_.end() : done;
  };
  const TransactionSpec transaction{.kill_points = {"target_batch_before_commit", "target_batch_after_commit"},
                                    .left = Leftover::kResumes,
                                    .guard = setup_.guard,
                                    .what = setup_.what,
                                    .flushes = false};
  const db::RunOptions waits = runner_.reporter().run_options(context_, setup_.what, YieldPolicy::kNever);
  SYZYGY_TRY(runner_.attempt(transaction, waits, body));
  committed_ = db::Steady::now();
  if (batch == nullptr) return {};
  changes_.committed();
  record_ = std::move(after);
  rate_ = rate;
  measured_ = now;
  return cursor_.advance(*batch);
}

// Most often an operator has paused, resumed or cancelled the backfill.
BackfillLoop::Turn BackfillLoop::explain_unmet() {
  if (setup_.recorded) {
    const auto seen = SYZYGY_TRY(backfills_.incomplete(record_.step.id));
    if (seen && seen->incarnation == record_.incarnation && seen->revision > record_.revision) {
      record_.revision = seen->revision;
      record_.control = seen->control;
      record_.changed_by = seen->changed_by;
      record_.reason = seen->reason;
      return std::nullopt;
    }
  }
  if (in_background()) return Ending{BackfillEnd::kUnavailable};
  auto result = SYZYGY_TRY(runner_.explain_unmet(setup_.guard));
  return Ending{std::move(result)};
}

void BackfillLoop::announce() {
  std::string line;
  const std::string reason = waiting_reason(record_);
  // The same signal gives other numbers each time, and one near its limit comes and goes.
  const std::string kind = record_.control == history::BackfillControl::kPause
                               ? reason
                               : std::string(history::throttle_name(record_.throttle.by));
  if (!reason.empty() && (kind != reason_reported_ || reason_fresh_->over())) {
    reason_reported_ = kind;
    reason_fresh_.emplace(kReportIntervalMax);
    line = "waiting: " + sanitize_line(reason);
  }
  if (!line.empty() || !shown_ || shown_->over()) {
    shown_.emplace(kShowEvery);
    report(context_.progress,
           {.kind = Progress::Kind::kBackfill, .text = std::move(line), .blocker = std::nullopt, .backfill = &record_});
  }
  if (!reason.empty()) return;
  db::StatementStatus seen;
  seen.done = record_.percent() / 100;
  seen.phase =
      std::string(record_.unit()) + " " + std::to_string(record_.done) + " of " + std::to_string(record_.total);
  callbacks_.on_status(seen);
  const Duration worked = db::since(began_);
  if (worked < report_at_) return;
  report_at_ = worked + std::min(worked, kReportIntervalMax);
  callbacks_.on_waiting(worked, true);
}

// Best effort: otherwise the row is free after one lease.
void BackfillLoop::release(const Ending& ending) {
  const auto* result = std::get_if<ApplyResult>(&ending);
  if (const auto* failed = result != nullptr ? std::get_if<StepFailed>(result) : nullptr) record_.error = failed->cause;
  if (setup_.recorded && db_.connected()) {
    // Roles that may not read the table read this row.
    history::BackfillRecord stored = record_;
    if (!error_without_rows_.empty()) stored.error = error_without_rows_;
    auto done = db_.begin_write();
    if (done) done = backfills_.write_released(stored);
    if (done) done = db_.commit_unflushed({});
    if (!done) db_.rollback();
    backfills_.hide_cursor(record_);
  }
  if (result != nullptr && std::holds_alternative<Cancelled>(*result)) db_.disconnect();
  record_.incarnation = {};
  report(context_.progress,
         {.kind = Progress::Kind::kBackfill, .text = {}, .blocker = std::nullopt, .backfill = &record_});
}

}  // namespace syzygy::applier
