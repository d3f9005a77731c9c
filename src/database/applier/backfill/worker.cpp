#include "applier/backfill/worker.h"

#include <algorithm>
#include <utility>

#include "applier/backfill/loop.h"
#include "applier/backfill/rematch.h"
#include "applier/progress.h"
#include "base/kill_point.h"
#include "db/change_log.h"

namespace syzygy::applier {
namespace {

// As the planner made it, for the messages about its statement.
migration::PlannedStep step_of(migration::Dialect dialect, const history::BackfillRecord& record) {
  migration::PlannedStep step;
  step.step = record.step;
  step.name = record.name;
  step.file = "backfill " + record.step.id.value;
  step.statements.emplace_back().text = record.statement;
  step.analyses.push_back(migration::analyze_statement(dialect, record.statement));
  return step;
}

Result<BackfillEnd> end_of_work(const ApplyResult& result) {
  if (const auto* lost = std::get_if<Lost>(&result)) return std::unexpected(lost->error);
  if (const auto* failed = std::get_if<StepFailed>(&result)) {
    return failure(ErrorCode::kFailedPrecondition, "BACKFILL_FAILED", failed->message);
  }
  if (std::holds_alternative<Cancelled>(result)) return BackfillEnd::kStopped;
  return std::holds_alternative<Applied>(result) ? BackfillEnd::kComplete : BackfillEnd::kUnavailable;
}

}  // namespace

Result<BackfillEnd> BackfillWorker::run() {
  services_.reporter.begin_step();
  const auto found = SYZYGY_TRY(find_queued());
  if (!found) return BackfillEnd::kUnavailable;
  const history::BackfillRecord& queued = *found;
  db::Backfilling& backfilling = db_.backfilling();
  auto statement = migration::read_batched(backfilling.dialect(), queued.statement);
  if (!statement) return refuse(queued, statement.error());
  // The table may have changed since the backfill was queued.
  const auto table = inspect_backfill(backfilling, queued.settings, *statement, queued.key);
  if (!table && table.error().kind == db::SqlError::Kind::kLockTimeout) return BackfillEnd::kUnavailable;
  if (!table && table.error().kind != db::SqlError::Kind::kLost)
    return refuse(queued, table.error().message + ". Fix that");
  if (table && !*table) return refuse(queued, table->error());
  auto claimed = table ? claim(queued) : std::unexpected(table.error());
  if (!claimed) return std::unexpected(db::to_error(claimed.error(), db_, "claim backfill " + work_.id.value));
  if (!*claimed) return BackfillEnd::kUnavailable;
  backfills_.hide_cursor(**claimed);
  return run_batches(**claimed, std::move(*statement), **table);
}

Result<std::optional<history::BackfillRecord>> BackfillWorker::find_queued() {
  const auto seen = SYZYGY_TRY(services_.reader.snapshot({}));
  if (auto other = refuses_other_name(db_.describe(), options_, seen.target)) return std::unexpected(std::move(*other));
  const auto queued = std::ranges::find_if(seen.backfills, [&](const history::BackfillRecord& one) {
    return same_id(one.step.id, work_.id) && one.background && one.control == history::BackfillControl::kRun;
  });
  if (queued == seen.backfills.end()) return std::nullopt;
  const auto matches = [&](const history::KnownStep& step) { return same_id(step.id, work_.id); };
  if (const auto kept = services_.tool_history.table(); kept && std::ranges::none_of(work_.directory, matches)) {
    return failure(ErrorCode::kFailedPrecondition, "BACKFILL_NEEDS_DIRECTORY",
                   "backfill " + work_.id.value + " must also be recorded in " + kept->tool + "'s " + kept->table +
                       ", which needs its file. Pass --dir with a directory that contains it");
  }
  return *queued;
}

db::Sql<std::optional<history::BackfillRecord>> BackfillWorker::claim(const history::BackfillRecord& seen) {
  history::BackfillRecord claimed = seen;
  ++claimed.revision;
  claimed.incarnation = work_.incarnation;
  claimed.worker = work_.who;
  claimed.lease = options_.lease;
  auto done = db_.begin_write();
  if (done) done = backfills_.require_revision(seen);
  if (done) done = db_.require(backfills_.is_free_for(work_.id, work_.incarnation));
  if (done) done = backfills_.write_claimed(claimed);
  SYZYGY_KILL_POINT("target_backfill_claim_before_commit");
  if (done) done = db_.commit_unflushed({});
  if (!done) {
    db_.rollback();
    const db::SqlError::Kind kind = done.error().kind;
    if (kind == db::SqlError::Kind::kUnmet || kind == db::SqlError::Kind::kLockTimeout) return std::nullopt;
    return std::unexpected(done.error());
  }
  SYZYGY_KILL_POINT("target_backfill_claim_after_commit");
  // The previous worker may have moved the cursor until just now.
  auto held = backfills_.incomplete(work_.id);
  if (held && *held && (*held)->incarnation != work_.incarnation) return std::nullopt;
  return held;
}

std::unexpected<Error> BackfillWorker::refuse(const history::BackfillRecord& queued, const std::string& why) {
  // Best effort, for `backfill status`. The claim leaves a row alone that another worker has.
  db_.rollback();
  if (!stop_.stop_requested() && db_.connected()) {
    if (auto held = claim(queued); held && held->has_value()) {
      history::BackfillRecord& failed = **held;
      failed.error = why;
      auto done = db_.begin_write();
      if (done) done = backfills_.write_released(failed);
      if (done) done = db_.commit_unflushed({});
      if (!done) db_.rollback();
    }
  }
  return failure(
      ErrorCode::kFailedPrecondition, "BACKFILL_FAILED",
      "backfill " + work_.id.value + " cannot continue: " + why + ", or run " +
          migration::suggest(migration::suggested::kBackfillCancel, options_.command_flags, {work_.id.value}));
}

Result<BackfillEnd> BackfillWorker::run_batches(history::BackfillRecord& record, migration::BatchedStatement statement,
                                                const KeyedTable& table) {
  const auto began = db::Steady::now();
  history::RunInfo run;
  run.round = record.round;
  run.token = record.token;
  run.incarnation = work_.incarnation;
  run.who = work_.who;
  run.directory = work_.directory;
  const migration::PlannedStep step = step_of(db_.backfilling().dialect(), record);
  auto changes = db::change_options_in(db_, record.settings);
  if (!changes)
    return std::unexpected(db::to_error(changes.error(), db_, "read the settings of backfill " + work_.id.value));
  if (changes->mode != db::KeepChanged::kOff) {
    changes->mode = work_.keep_changed.value_or(changes->mode);
    changes->bytes_max = work_.copy_bytes_max.value_or(changes->bytes_max);
  }
  const ApplyOptions options{.allows_filtered_rows = true,  // the record's settings have decided that
                             .keep = {.changes = std::move(*changes)}};
  StepRunner runner(services_, {run, step, options, progress_, stop_});
  const std::string what = batched_text(statement);
  const auto cursor = key_cursor(db_, backfills_, std::move(statement), record, table, options_.backfill.batch_rows);
  BackfillLoop loop(runner, record, *cursor,
                    {.guard = StepGuard::kBackfillRow, .what = what, .time_max = work_.time_max});
  const BackfillLoop::Ending ending = loop.run();
  if (const auto* result = std::get_if<ApplyResult>(&ending)) return end_of_work(*result);
  if (std::get<BackfillEnd>(ending) != BackfillEnd::kComplete) return std::get<BackfillEnd>(ending);
  const ApplyResult result = complete(runner, record, record.age + db::since(began));
  record.complete = std::holds_alternative<Applied>(result);
  report(progress_, {.kind = Progress::Kind::kBackfill, .text = {}, .blocker = std::nullopt, .backfill = &record});
  if (record.complete) backfills_.forget_cursors();
  if (record.complete) report_rematches(runner, record, 0);
  return end_of_work(result);
}

// The fence row is locked as for any change of the history, which waits for a step that is being applied.
ApplyResult BackfillWorker::complete(StepRunner& runner, const history::BackfillRecord& record, Duration took) {
  if (const auto read = services_.reader.snapshot({}); !read) return Lost{read.error()};
  const TransactionBody body = [&](const db::RunOptions& waits) {
    auto done = ledger_.lock_row();
    if (done) done = backfills_.require_worker(record);
    return done ? runner.write_applied(took, waits) : done;
  };
  auto ended = runner.in_transaction({.kill_points = {"target_history_before_commit", "target_history_after_commit"},
                                      .left = Leftover::kResumes,
                                      .guard = StepGuard::kBackfillRow},
                                     body);
  services_.tool_history.invalidate();
  if (ended) return std::move(*ended);
  return Applied{took, false};
}

}  // namespace syzygy::applier
