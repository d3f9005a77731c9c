// worker.cpp - works on a queued backfill outside any round.
//
// Its fence is the backfill's own row, so that deployments can claim the target meanwhile. The lease only decides when
// a silent worker may be replaced; a replaced one fails the check of its next batch.
#include <algorithm>
#include <utility>

#include "applier/backfill/key_cursor.h"
#include "applier/backfill/loop.h"
#include "base/kill_point.h"
#include "history/foreign.h"

namespace syzygy::migration {
namespace {

// As the planner made it, for the messages about its statement.
PlannedStep step_of(Dialect dialect, const BackfillRecord& record) {
  PlannedStep step;
  step.step = record.step;
  step.name = record.name;
  step.file = "backfill " + record.step.id.value;
  step.statements.emplace_back().text = record.statement;
  step.analyses.push_back(analyze_statement(dialect, record.statement));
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

Sql<std::optional<BackfillRecord>> GuardedTarget::claim_backfill(const BackfillWork& work, const BackfillRecord& seen) {
  BackfillRecord claimed = seen;
  ++claimed.revision;
  claimed.incarnation = work.incarnation;
  claimed.worker = work.who;
  claimed.lease = options_.lease;
  auto done = db_->begin_write();
  if (done) done = backfills_.require_revision(seen);
  if (done) done = db_->require(backfills_.is_free_for(work.id, work.incarnation));
  if (done) done = backfills_.write_claimed(claimed);
  SYZYGY_KILL_POINT("target_backfill_claim_before_commit");
  if (done) done = db_->commit_unflushed({});
  if (!done) {
    db_->rollback();
    const SqlError::Kind kind = done.error().kind;
    if (kind == SqlError::Kind::kUnmet || kind == SqlError::Kind::kLockTimeout) return std::nullopt;
    return std::unexpected(done.error());
  }
  SYZYGY_KILL_POINT("target_backfill_claim_after_commit");
  // The previous worker may have moved the cursor until just now.
  auto held = backfills_.incomplete(work.id);
  if (held && *held && (*held)->incarnation != work.incarnation) return std::nullopt;
  return held;
}

// The fence row is locked as for any change of the history, which waits for a step that is being applied.
ApplyResult GuardedTarget::complete_backfill(const Context& context, const BackfillRecord& record, Duration took) {
  if (const auto read = snapshot({}); !read) return Lost{read.error()};
  const Body body = [&](const RunOptions& waits) {
    auto done = ledger_.lock_row();
    if (done) done = backfills_.require_worker(record);
    return done ? write_applied(context.run, record.step, took, waits) : done;
  };
  auto ended = in_transaction(context,
                              {.points = {"target_history_before_commit", "target_history_after_commit"},
                               .left = Left::kResumes,
                               .guard = Guard::kBackfillRow},
                              body);
  kept_.reset();
  if (ended) return std::move(*ended);
  return Applied{took, false};
}

Result<BackfillEnd> GuardedTarget::work_on_backfill(const BackfillWork& work, const OnProgress& progress,
                                                    std::stop_token stop) {
  step_ = {};
  const auto seen = snapshot({});
  if (!seen) return std::unexpected(seen.error());
  if (auto other = refuses_other_name(describe(), options_, seen->target)) return std::unexpected(std::move(*other));
  const auto queued = std::ranges::find_if(seen->backfills, [&](const BackfillRecord& one) {
    return same_id(one.step.id, work.id) && one.background && one.control == BackfillControl::kRun;
  });
  if (queued == seen->backfills.end()) return BackfillEnd::kUnavailable;
  const auto is_it = [&](const KnownStep& step) { return same_id(step.id, work.id); };
  if (const auto kept = kept_table(kept_->table); kept && std::ranges::none_of(work.directory, is_it)) {
    return failure(ErrorCode::kFailedPrecondition, "BACKFILL_NEEDS_DIRECTORY",
                   "backfill " + work.id.value + " must also be recorded in " + kept->tool + "'s " + kept->table +
                       ", which needs its file. Pass --dir with a directory that contains it");
  }

  Backfilling& backfilling = db_->backfilling();
  const auto refuse = [&](const std::string& why) {
    // Best effort, for `backfill status`. The claim leaves a row alone that another worker has.
    db_->rollback();
    if (!stop.stop_requested() && db_->connected()) {
      if (auto held = claim_backfill(work, *queued); held && held->has_value()) {
        BackfillRecord& failed = **held;
        failed.error = why;
        auto done = db_->begin_write();
        if (done) done = backfills_.write_released(failed);
        if (done) done = db_->commit_unflushed({});
        if (!done) db_->rollback();
      }
    }
    return failure(ErrorCode::kFailedPrecondition, "BACKFILL_FAILED",
                   "backfill " + work.id.value + " cannot continue: " + why + ", or run " +
                       suggest(suggested::kBackfillCancel, options_.command_flags, {work.id.value}));
  };
  auto statement = read_batched(backfilling.dialect(), queued->statement);
  if (!statement) return refuse(statement.error());
  // The table may have changed since the backfill was queued.
  const auto table = inspect_backfill(backfilling, queued->settings, *statement, queued->key);
  if (!table && table.error().kind == SqlError::Kind::kLockTimeout) return BackfillEnd::kUnavailable;
  if (!table && table.error().kind != SqlError::Kind::kLost) return refuse(table.error().words + ". Fix that");
  if (table && !*table) return refuse(table->error());
  auto claimed = table ? claim_backfill(work, *queued) : std::unexpected(table.error());
  if (!claimed) return std::unexpected(to_error(claimed.error(), *db_, "claim backfill " + work.id.value));
  if (!*claimed) return BackfillEnd::kUnavailable;

  BackfillRecord& record = **claimed;
  const auto began = Steady::now();
  RunInfo run;
  run.round = record.round;
  run.token = record.token;
  run.incarnation = work.incarnation;
  run.who = work.who;
  run.directory = work.directory;
  const PlannedStep step = step_of(backfilling.dialect(), record);
  const ApplyOptions options;
  const Context context{run, step, options, progress, stop};
  const std::string what = batched_text(*statement);
  const auto cursor =
      key_cursor(*db_, backfills_, std::move(*statement), record, **table, options_.backfill.batch_rows);
  BackfillLoop loop(*this, context, record, *cursor,
                    {.guard = Guard::kBackfillRow, .what = what, .time_max = work.time_max});
  const BackfillLoop::Ending ending = loop.run();
  if (const auto* result = std::get_if<ApplyResult>(&ending)) return end_of_work(*result);
  if (std::get<BackfillEnd>(ending) != BackfillEnd::kComplete) return std::get<BackfillEnd>(ending);
  const ApplyResult result = complete_backfill(context, record, record.age + since(began));
  record.complete = std::holds_alternative<Applied>(result);
  tell(progress, {.kind = Progress::Kind::kBackfill, .text = {}, .blocker = std::nullopt, .backfill = &record});
  return end_of_work(result);
}

}  // namespace syzygy::migration
