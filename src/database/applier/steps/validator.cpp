#include "applier/steps/validator.h"

#include <utility>

#include "applier/progress.h"
#include "applier/repeat.h"
#include "applier/row_access.h"
#include "applier/statements.h"
#include "applier/steps/statement_sender.h"
#include "migration/effects/effects.h"

namespace syzygy::applier {

EarlyResult ConstraintValidator::validate(std::size_t index, const migration::Validation& validation) {
  EarlyResult not_added = validation.replaces
                              ? run_on_behalf(index, {validation.drop(), validation.add()}, Leftover::kNothing)
                              : add_key(index, validation);
  if (not_added) return not_added;
  EarlyResult ended = run_on_behalf(index, {validation.validate()}, Leftover::kResumes);
  auto* const failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr;
  const std::string remains = "Until the migration is rerun, " +
                              std::string(validation.replaces ? "a temporary constraint" : "the new key") +
                              " rejects the writes that violate it. To remove it now, run:\n" + validation.drop() + ";";
  // Dropping it needs a lock, which an applier that was told to stop must not wait for.
  if (ended && std::holds_alternative<Cancelled>(*ended)) {
    report(context_.progress,
           {.kind = Progress::Kind::kNotice, .text = "warning: " + remains, .blocker = std::nullopt});
  }
  if (failed == nullptr) return ended;

  failed->nothing_left = !drop(index, validation);
  failed->message = failed->file + ":" + std::to_string(failed->line) + ": " + failed->cause;
  const bool about_rows = db_.classify(failed->sql_state) == db::ErrorClass::kInvalidData;
  failed->message += "\ndetail: migration " + step_.step.id.value + " was not applied, because the rows of " +
                     validation.table + (about_rows ? " failed verification." : " could not be verified.");
  if (!failed->nothing_left) failed->message += " " + remains;
  const auto advice = failed->coded.arguments.find("hint");  // as for row-level security
  const bool has_advice = advice != failed->coded.arguments.end() &&
                          db_.classify(failed->sql_state) == db::ErrorClass::kInsufficientPrivilege;
  failed->message += "\nhint: " + (about_rows   ? validation.hint
                                   : has_advice ? advice->second
                                                : "Fix the error and rerun the command.");
  return ended;
}

EarlyResult ConstraintValidator::add_key(std::size_t index, const migration::Validation& key) {
  // The operator may have dropped the key of an interrupted run, as its warning advises.
  const std::string add_unless_there =
      "DO $syzygy$ BEGIN " + key.add() + "; EXCEPTION WHEN duplicate_object THEN NULL; END $syzygy$";
  const auto add_with_mark = [&](LockWaiter& waiter, const db::RunOptions& waits) -> db::Sql<void> {
    const StepId& id = step_.step.id;
    const auto mark = SYZYGY_TRY(ledger_.begun(id));
    const bool resumes = mark && mark->reached == key_added(step_);
    SYZYGY_TRY(ledger_.write_begun(context_.run, step_.step));
    SYZYGY_TRY(ledger_.write_begun_ended(id, kResumable));
    SYZYGY_TRY(ledger_.write_reached(context_.run, id, key_added(step_)));
    return submit(index, {resumes ? add_unless_there : key.add()}, waiter, waits);
  };
  EarlyResult ended = with_locks(index, {key.add()}, Leftover::kNothing, add_with_mark);
  // A correction may have changed the key, or put a cleanup before it. The mark then no longer shows whose key it is.
  if (auto* const failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr; failed != nullptr && failed->exists) {
    failed->message += "\nIf an interrupted run added that key before the migration was edited, remove it first:\n";
    failed->message += key.drop() + ";";
  }
  return ended;
}

EarlyResult ConstraintValidator::drop(std::size_t index, const migration::Validation& validation) {
  return with_locks(index, {validation.drop()}, Leftover::kResumes,
                    [&](LockWaiter& waiter, const db::RunOptions& waits) -> db::Sql<void> {
                      if (!validation.replaces) SYZYGY_TRY(ledger_.forget_begun(step_.step.id));
                      return submit(index, {validation.drop()}, waiter, waits);
                    });
}

EarlyResult ConstraintValidator::run_on_behalf(std::size_t index, const std::vector<std::string>& statements,
                                               Leftover left) {
  return with_locks(index, statements, left, [&](LockWaiter& waiter, const db::RunOptions& waits) {
    return submit(index, statements, waiter, waits);
  });
}

db::Sql<void> ConstraintValidator::submit(std::size_t index, const std::vector<std::string>& statements,
                                          LockWaiter& waiter, const db::RunOptions& waits) {
  auto done = db_.write({"set local client_min_messages = warning"});
  if (done) done = StatementSender(runner_).submit_settings(index, waits);
  for (std::size_t i = 0; i < index; ++i) {
    if (sets_lock_timeout(step_, i)) waiter.note_migration_timeout();
  }
  if (done) done = waiter.take_locks(index);
  for (const std::string& statement : statements) {
    const auto access = row_access(statement, migration::analyze_statement(migration::Dialect::kPostgres, statement));
    const bool is_guarded = access && !context_.options.allows_filtered_rows;
    if (done && is_guarded) done = db_.visibility()->begin_row_guard(*access, {db::Origin::Part::kMigration, index});
    if (done) done = db_.submit({statement, index}, waits);
  }
  return done ? db_.reset_session() : done;
}

EarlyResult ConstraintValidator::with_locks(
    std::size_t index, const std::vector<std::string>& statements, Leftover left,
    const std::function<db::Sql<void>(LockWaiter&, const db::RunOptions&)>& body) {
  db::LockRequest request{.wanted = {}, .settings = lock_request(step_, 0, index).settings};
  for (const std::string& statement : statements) {
    migration::Effects its =
        at_least(effects(migration::analyze_statement(migration::Dialect::kPostgres, statement), {}, {}));
    for (migration::TableLock& lock : its.locks)
      request.wanted.push_back({std::move(lock), index, request.settings.size()});
  }
  LockWaiter waiter = runner_.lock_waiter(std::move(request));
  waiter.allow_reconnect();
  const TransactionBody while_pending = [&](const db::RunOptions& waits) {
    auto done = runner_.require_pending();
    if (done) done = runner_.pin_server();
    return done ? body(waiter, waits) : done;
  };
  return runner_.in_transaction({.kill_points = {"target_batch_before_commit", "target_batch_after_commit"},
                                 .left = left,
                                 .waiter = &waiter,
                                 .statement = index,
                                 .what = statement_excerpt(statements.back())},
                                while_pending);
}

}  // namespace syzygy::applier
