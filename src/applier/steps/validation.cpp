// validation.cpp - adds a CHECK and validates it, as the block in sql/generated/validation.h does for other tools.
//
// Each statement runs in a transaction of its own behind the fence. All of them can be repeated, so an interrupted
// validation needs no mark and no operator: the next run starts over.
#include <utility>

#include "applier/guarded_target.h"
#include "applier/repeat.h"

namespace syzygy::migration {

Sql<void> GuardedTarget::run_settings(const PlannedStep& step, std::size_t end) {
  for (std::size_t i = 0; i < end; ++i) {
    if (!is_setting(step, i)) continue;
    if (auto done = db_->run(step.statements[i].text, {}); !done) return done;
  }
  return {};
}

GuardedTarget::Ended GuardedTarget::run_on_behalf(const StatementContext& context,
                                                  const std::vector<std::string>& statements, Left left) {
  Waiting waiting(options_, table_locks(read_meaning(Dialect::kPostgres, statements.back())));
  waiting.reconnects = !break_glass_;
  const std::string what = one_shown_line(statements.back());
  const Body body = [&](int) -> std::expected<Ended, Refused> {
    auto changed = check_history(context.step.step);
    if (!changed) return std::unexpected(Refused{changed.error(), std::nullopt, "the history"});
    if (changed->has_value()) return std::move(*changed);
    if (holds_others_up(waiting.locks)) waiting.limit = waiting.wait;
    auto done = db_->limit_lock_wait(waiting.limit);
    if (done) done = db_->execute("set local client_min_messages = warning");
    if (done) done = run_settings(context.step, context.index);
    Driver::RunOptions waits = waits_of(what, context.progress, context.stop);
    look_beside(waits, what, GivesWay::kNever, context.progress);
    for (const std::string& statement : statements) {
      if (done) done = db_->run(statement, waits);
    }
    if (done) done = db_->reset_session();
    if (!done) return std::unexpected(Refused{done.error(), context.index, ""});
    return Ended{};
  };
  return in_transaction(context.run, context.step, Guard::kClaim, left,
                        {"target_batch_before_commit", "target_batch_after_commit"}, context.progress, context.stop,
                        body, &waiting);
}

GuardedTarget::Ended GuardedTarget::validate(const StatementContext& context, const Validation& validation) {
  if (auto ended = run_on_behalf(context, {validation.drop(), validation.add()}, Left::kNothing)) return ended;
  Ended ended = run_on_behalf(context, {validation.validate()}, Left::kGoesOn);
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

  failed->nothing_left = !run_on_behalf(context, {validation.drop()}, Left::kGoesOn);
  failed->message = failed->file + ":" + std::to_string(failed->line) + ": " + failed->words;
  // Class 22 is a value that does not convert, class 23 a row that violates the constraint.
  const bool about_rows = failed->sql_state.starts_with("22") || failed->sql_state.starts_with("23");
  failed->message += "\ndetail: migration " + context.step.step.id.value + " was not applied, because the rows of " +
                     validation.table + (about_rows ? " failed verification." : " could not be verified.");
  if (!failed->nothing_left) failed->message += " " + remains;
  failed->message += "\nhint: " + (about_rows ? validation.hint : "Fix the error and rerun the command.");
  return ended;
}

ApplyResult GuardedTarget::apply_validation(const StatementContext& context, const Validation& validation,
                                            const ApplyOptions& options) {
  const auto started = Steady::now();
  if (auto ended = validate(context, validation)) return std::move(*ended);
  return record_applied(context.run, context.step, options, since(started), context.progress);
}

}  // namespace syzygy::migration
