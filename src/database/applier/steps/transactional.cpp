#include "applier/steps/transactional.h"

#include <utility>

#include "applier/confinement.h"
#include "applier/repeat.h"
#include "applier/statements.h"
#include "applier/steps/statement_sender.h"
#include "db/keeping.h"

namespace syzygy::applier {
namespace {

bool builds_development_database(const history::RunInfo& run) {
  return run.empty_database && run.round.value.starts_with(history::kLocalRoundPrefix);
}

// No region acts on such a step. If the server crashes, it loses whole steps with their history, and the next run
// applies them again.
bool leaves_flush_to_last_step(const StepContext& context) {
  return builds_development_database(context.run) && !context.options.last;
}

}  // namespace

ApplyResult TransactionalOperation::apply() {
  if (auto refused = refuse_transaction_control()) return std::move(*refused);
  EarlyResult ended = changes_.start();
  while (!ended) ended = changes_.recover(run_transaction());
  changes_.finish(std::holds_alternative<Applied>(*ended));
  return std::move(*ended);
}

ApplyResult TransactionalOperation::run_transaction() {
  LockWaiter waiter = runner_.lock_waiter(lock_request(step_, 0, step_.statements.size()));
  waiter.allow_reconnect();
  auto started = db::Steady::now();
  const std::optional<std::string>& covered = runner_.kept().covered;
  // A session that holds the step lock reconnects only to settle a step, and apply_steps() then compares the history.
  // Until then, a history that was empty has what the session has committed. A step that was adopted meanwhile fails
  // at the history's unique index.
  const bool knows_history = builds_development_database(context_.run) && runner_.session().in_break_glass();
  const TransactionBody body = [&](const db::RunOptions& waits) {
    started = db::Steady::now();
    auto done = knows_history ? db::Sql<void>{} : runner_.require_pending();
    if (done) done = runner_.tool_history().prepare_database(waits);
    if (done) done = db_.open_step();
    if (done && covered) done = db_.keeping()->watch_losses();
    if (done) done = changes_.begin();
    if (done) done = runner_.confinement().watch();
    if (done) done = submit_statements(waiter, waits);
    // Deferred triggers are the file's own work: they run with its role and search_path, which end before the COMMIT.
    if (done) done = db_.close_step(changes_session(step_) || changes_.is_watching());
    if (done) done = changes_.end();
    if (done && changes_syntax(step_)) {
      done = db_.reset_session();
      if (done) done = db_.send();
    }
    if (done) done = runner_.confinement().check();
    if (done && covered) done = db_.keeping()->check_losses(*covered);
    return done ? runner_.write_done(db::since(started), waits) : done;
  };
  auto ended = runner_.in_transaction({.kill_points = {"target_step_before_commit", "target_step_after_commit"},
                                       .waiter = &waiter,
                                       .yield = YieldPolicy::kToBlockedSessions,
                                       .announces = true,
                                       .flushes = !leaves_flush_to_last_step(context_),
                                       .prelude = prelude_of(step_)},
                                      body);
  if (ended) return std::move(*ended);
  return Applied{db::since(started), context_.options.last};
}

db::Sql<void> TransactionalOperation::submit_statements(LockWaiter& waiter, const db::RunOptions& waits) {
  StatementSender sender(runner_);
  std::size_t from = 0;
  for (std::size_t i = 1; i < step_.analyses.size(); ++i) {
    if (!changes_.needs_checkpoint(i - 1) && !changes_.needs_checkpoint(i)) continue;
    SYZYGY_TRY(sender.submit_statements(std::exchange(from, i), i, waiter, waits));
    SYZYGY_TRY(changes_.checkpoint());
  }
  return sender.submit_statements(from, step_.statements.size(), waiter, waits);
}

EarlyResult TransactionalOperation::refuse_transaction_control() {
  for (std::size_t i = 0; i < step_.statements.size(); ++i) {
    // A second check after the parser's: such a statement would end the fenced transaction, and the rest would run
    // unfenced.
    if (bracket_of(step_.statements[i].text) == Bracket::kNone) continue;
    return runner_.result_of(
        {{db::SqlError::Kind::kRefused,
          "transaction control is not allowed in a transactional migration; remove the statement, or add "
          "-- syzygy:no-transaction to the file",
          "", 0, std::nullopt, CodedMessage{"TRANSACTION_CONTROL"}},
         i,
         ""},
        Leftover::kNothing);
  }
  return std::nullopt;
}

}  // namespace syzygy::applier
