#include "applier/steps/backfill_run.h"

#include <utility>

#include "applier/backfill/loop.h"
#include "applier/progress.h"
#include "base/escaping.h"
#include "db/backfilling.h"

namespace syzygy::applier {

BackfillRun::BackfillRun(StepRunner& runner, std::size_t index) : runner_(runner), index_(index) {
  record_.step = step_.step;
  record_.name = step_.name;
  record_.round = context_.run.round;
  record_.token = context_.run.token;
  record_.statement = step_.statements[index].text;
  record_.incarnation = context_.run.incarnation;
  record_.worker = context_.run.who;
  record_.lease = options_.lease;
}

// An operator's pause outlasts a restart. So do a cancellation and the wait for an edit, unless the statement has
// been replaced.
EarlyResult BackfillRun::read_earlier() {
  return read_with_retries([&]() -> db::Sql<void> {
    table_exists_ = SYZYGY_TRY(backfills_.exists());
    earlier_ = SYZYGY_TRY(table_exists_ ? backfills_.incomplete(step_.step.id) : std::nullopt);
    if (!earlier_) return {};
    record_.revision = earlier_->revision + 1;
    const bool same = migration::same_tokens(db_.backfilling().dialect(), earlier_->statement, record_.statement);
    if ((earlier_->control == history::BackfillControl::kCancel || earlier_->edit_accepted) && !same) return {};
    record_.control = earlier_->control;
    record_.changed_by = earlier_->changed_by;
    record_.reason = earlier_->reason;
    return {};
  });
}

EarlyResult BackfillRun::create_table() {
  if (table_exists_) return std::nullopt;
  EarlyResult ended = runner_.in_transaction(
      {.kill_points = {"target_begun_before_commit", "target_begun_after_commit"}, .flushes = false},
      [&](const db::RunOptions&) { return backfills_.create(); });
  if (auto* failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr;
      failed != nullptr && db_.classify(failed->sql_state) == db::ErrorClass::kInsufficientPrivilege) {
    const std::string table = db_.table("backfill");
    failed->message = step_.file + ": " + failed->cause + "\nThe first backfill creates the table " + table +
                      ". Run it as a role that may, or let an administrator grant this role CREATE on the schema " +
                      table.substr(0, table.rfind('.')) + ".";
  }
  return ended;
}

EarlyResult BackfillRun::begin(bool from_start, const Work& open, const Work& mark) {
  const StepId& id = step_.step.id;
  const TransactionBody body = [&](const db::RunOptions& waits) {
    auto done = runner_.require_pending();
    if (done) done = runner_.tool_history().prepare_database(waits);
    if (done) done = open();
    if (done && recorded_)
      done = earlier_ ? backfills_.require_revision(*earlier_) : db_.require(backfills_.is_absent(id));
    if (done && earlier_ && from_start) done = db_.require(backfills_.has_position(id, earlier_->position));
    if (done) done = ledger_.write_backfill_begun(context_.run, step_.step);
    if (done) done = mark();
    if (done && recorded_) done = backfills_.write_started(record_, from_start);
    if (!done || !record_.background) return done;
    runner_.verify_done_after_flush();
    done = ledger_.write_schema(context_.run.who);
    return done && context_.options.last ? ledger_.write_outcome(context_.run, history::Outcome::kSucceeded) : done;
  };
  return runner_.in_transaction({.kill_points = {"target_begun_before_commit", "target_begun_after_commit"},
                                 .left = Leftover::kResumes,
                                 .statement = index_},
                                body);
}

ApplyResult BackfillRun::run(BackfillCursor& cursor, std::string what) {
  BackfillLoop loop(runner_, record_, cursor, {.index = index_, .what = std::move(what), .recorded = recorded_});
  BackfillLoop::Ending ending = loop.run();
  if (auto* result = std::get_if<ApplyResult>(&ending)) return std::move(*result);
  if (std::get<BackfillEnd>(ending) == BackfillEnd::kCancelled) {
    return fail(
        "the backfill was cancelled by " + record_.changed_by + " (" + record_.reason +
        "), and is not applied. The rows that it changed stay changed. Remove the file, replace its statement, "
        "or continue it: run " +
        migration::suggest(migration::suggested::kBackfillResume, options_.command_flags, {step_.step.id.value}) +
        ", then rerun this command.");
  }
  ApplyResult result = runner_.record_applied(StepGuard::kClaim, Leftover::kResumes, db::since(started_));
  record_.complete = std::holds_alternative<Applied>(result);
  record_.incarnation = {};
  report_state("");
  return result;
}

EarlyResult BackfillRun::read_with_retries(const Work& read) {
  LockWaiter waiter = runner_.lock_waiter();
  // A new session would not hold the lock of a break-glass run.
  if (auto connected = runner_.session().in_break_glass() ? Result<void>{} : db_.connect(); !connected) {
    return Lost{connected.error()};
  }
  for (;;) {
    const auto began = db::Steady::now();
    auto done = read();
    if (done) return std::nullopt;
    Rejection refused{std::move(done.error()), index_, ""};
    if (!waiter.retries(refused, db::since(began))) {
      return runner_.result_of(refused, earlier_ ? Leftover::kResumes : Leftover::kNothing);
    }
  }
}

void BackfillRun::report_state(std::string line) const {
  report(context_.progress,
         {.kind = Progress::Kind::kBackfill, .text = std::move(line), .blocker = std::nullopt, .backfill = &record_});
}

void BackfillRun::warn(const std::string& text, CodedMessage coded) const {
  report(context_.progress, Progress::Kind::kNotice,
         sanitize_line("warning: the backfill of " + record_.table + " " + text), std::move(coded));
}

void BackfillRun::warn_of_triggers(const std::string& triggers) const {
  if (triggers.empty()) return;
  warn("fires these triggers for every row: " + triggers,
       CodedMessage{"BACKFILL_FIRES_TRIGGERS", {{"table", record_.table}, {"triggers", triggers}}});
}

void BackfillRun::warn_of_hidden_rows() const {
  warn("skips the rows that row-level security hides from this role",
       CodedMessage{"BACKFILL_SKIPS_ROWS", {{"table", record_.table}}});
}

StepFailed BackfillRun::fail(const std::string& message) const {
  StepFailed failed;
  failed.file = step_.file;
  failed.line = step_.statements[index_].place.line;
  failed.statement = record_.statement;
  failed.cause = message;
  failed.coded = CodedMessage{"BACKFILL_REFUSED"};
  failed.nothing_left = !earlier_ && record_.position.empty();
  failed.message = step_.file + ":" + std::to_string(failed.line) + ": " + message;
  return failed;
}

}  // namespace syzygy::applier
