// validation.cpp - adds a CHECK and validates it, as the block in sql/generated/validation.h does for other tools.
//
// Each statement runs in a transaction of its own behind the fence. All of them can be repeated, so an interrupted
// validation needs no mark and no operator: the next run starts over.
#include <utility>

#include "applier/guarded_target.h"
#include "applier/repeat.h"
#include "applier/statements.h"

namespace syzygy::migration {

Sql<void> GuardedTarget::submit_settings(const PlannedStep& step, std::size_t end, const RunOptions& waits) {
  for (std::size_t i = 0; i < end; ++i) {
    if (!is_setting(step, i) || sets_transaction(step, i)) continue;
    if (auto done = db_->submit({step.statements[i].text, i}, waits); !done) return done;
  }
  return {};
}

GuardedTarget::Ended GuardedTarget::run_on_behalf(const Context& context, std::size_t index,
                                                  const std::vector<std::string>& statements, Left left) {
  const PlannedStep& step = context.step;
  LockRequest request{.wanted = {}, .settings = lock_request(step, 0, index).settings};
  for (TableLock& lock : table_locks(analyze_statement(Dialect::kPostgres, statements.back()))) {
    request.wanted.push_back({std::move(lock), index, request.settings.size()});
  }
  Waiting waiting(options_, std::move(request));
  waiting.reconnects = !break_glass_;
  const Body body = [&](const RunOptions& waits) {
    auto done = require_pending(context);
    if (done) done = pin_server();
    if (done) done = db_->write({"set local client_min_messages = warning"});
    if (done) done = submit_settings(step, index, waits);
    for (std::size_t i = 0; i < index; ++i) waiting.attempt.own_limit |= sets_lock_timeout(step, i);
    if (done) done = take_locks(waiting, step, index);
    for (const std::string& statement : statements) {
      if (done) done = db_->submit({statement, index}, waits);
    }
    return done ? db_->reset_session() : done;
  };
  return in_transaction(context,
                        {.points = {"target_batch_before_commit", "target_batch_after_commit"},
                         .left = left,
                         .waiting = &waiting,
                         .statement = index,
                         .what = one_shown_line(statements.back())},
                        body);
}

GuardedTarget::Ended GuardedTarget::validate(const Context& context, std::size_t index, const Validation& validation) {
  if (auto ended = run_on_behalf(context, index, {validation.drop(), validation.add()}, Left::kNothing)) return ended;
  Ended ended = run_on_behalf(context, index, {validation.validate()}, Left::kResumes);
  auto* const failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr;
  const std::string remains =
      "Until the migration is rerun, a temporary constraint rejects updates of the rows that "
      "violate it. To remove it now, run:\n" +
      validation.drop() + ";";
  // Dropping it needs a lock, which an applier that was told to stop must not wait for.
  if (ended && std::holds_alternative<Cancelled>(*ended)) {
    tell(context.progress, {.kind = Progress::Kind::kNotice, .text = "warning: " + remains, .blocker = std::nullopt});
  }
  if (failed == nullptr) return ended;

  failed->nothing_left = !run_on_behalf(context, index, {validation.drop()}, Left::kResumes);
  failed->message = failed->file + ":" + std::to_string(failed->line) + ": " + failed->words;
  // Class 22 is a value that does not convert, class 23 a row that violates the constraint.
  const bool about_rows = failed->sql_state.starts_with("22") || failed->sql_state.starts_with("23");
  failed->message += "\ndetail: migration " + context.step.step.id.value + " was not applied, because the rows of " +
                     validation.table + (about_rows ? " failed verification." : " could not be verified.");
  if (!failed->nothing_left) failed->message += " " + remains;
  failed->message += "\nhint: " + (about_rows ? validation.hint : "Fix the error and rerun the command.");
  return ended;
}

ApplyResult GuardedTarget::apply_validation(const Context& context, std::size_t index, const Validation& validation) {
  const auto started = Steady::now();
  if (auto ended = validate(context, index, validation)) return std::move(*ended);
  return record_applied(context, Guard::kClaim, Left::kResumes, since(started));
}

}  // namespace syzygy::migration
