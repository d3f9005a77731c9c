#include "applier/steps/keeping_operation.h"

#include <algorithm>
#include <utility>

#include "applier/copy_messages.h"
#include "applier/progress.h"
#include "applier/repeat.h"
#include "applier/statements.h"
#include "base/join.h"
#include "base/name.h"

namespace syzygy::applier {
namespace {

TransactionSpec copy_transaction(bool flushes) {
  return {.kill_points = {"target_copy_before_commit", "target_copy_after_commit"},
          .flushes = flushes,
          .purpose = "the copy of the dropped data"};
}

// The copies read tables that the step will lock exclusively.
db::LockRequest locks_of_copies(const migration::PlannedStep& step) {
  db::LockRequest request = lock_request(step, 0, step.statements.size());
  std::erase_if(request.wanted, [](const db::LockRequest::Wanted& wanted) {
    return wanted.lock.mode != migration::LockMode::kAccessExclusive;
  });
  for (db::LockRequest::Wanted& wanted : request.wanted) {
    wanted.lock.mode = migration::LockMode::kAccessShare;
    wanted.lock.with_indexes = false;
  }
  return request;
}

std::string listed_objects(const std::vector<std::string>& objects) {
  return escape_controls(join_text(objects, ", "));
}

bool is_only_inferred_pre_deploy(const migration::PlannedStep& step) {
  const migration::StageSource source = step.decision.source;
  return step.step.stage == Stage::kPreDeploy &&
         (source == migration::StageSource::kStatements || source == migration::StageSource::kContext);
}

std::vector<db::Loss> with_moves(std::vector<db::Loss> losses, const KeepOptions& keep) {
  for (const migration::MovedColumn& moved : keep.moved) {
    losses.push_back({.kind = db::Loss::Kind::kMove,
                      .object = moved.table,
                      .part = moved.from,
                      .casts = moved.casts,
                      .into = moved.into,
                      .value = moved.value,
                      .reverse = moved.reverse,
                      .is_cast = moved.is_cast});
  }
  return losses;
}

const std::string& unkept_by(const ApplyResult& result) {
  static const std::string kNothing;
  const auto* const failure = std::get_if<StepFailed>(&result);
  return failure == nullptr ? kNothing : failure->unkept;
}

}  // namespace

ApplyResult KeepingOperation::apply() {
  const bool copies = context_.options.keep.mode == KeepMode::kCopy;
  if (db_.keeping() == nullptr) {
    if (copies && losses_.destroys) warn("keep_dropped needs PostgreSQL, so no copy of what this step drops is kept");
    return make_(runner_)->apply();
  }
  if (!copies) {
    // An attempt without the marker may have left some.
    const auto remove = [&](const db::RunOptions&) { return remove_unused(); };
    if (auto ended = runner_.in_transaction(copy_transaction(false), remove)) return std::move(*ended);
    return make_(runner_)->apply();
  }
  if (losses_.runs_code && !step_.step.atomic)
    warn(
        "this step runs outside a transaction, so no copy is kept of what its functions, dynamic SQL or CASCADE "
        "destroy");

  ApplyResult result = keep_and_apply("");
  if (!unkept_by(result).empty()) {
    report(context_.progress, Progress::Kind::kNotice,
           "rolled back, because it destroys data that its text does not name; keeping that first");
    result = keep_and_apply(std::string(unkept_by(result)));
  }
  if (!unkept_by(result).empty()) {
    return failed("the migration destroyed other data each time that it ran, so not all of it could be copied",
                  "Rerun the command while nothing else changes these tables.",
                  CodedMessage{"COPY_FAILED", {{"cause", "it destroys other data in each attempt"}}});
  }
  if (std::holds_alternative<Applied>(result) && !taken_.empty())
    runner_.try_silently(copy_transaction(false), [&](const db::RunOptions&) { return remove_unused(); });
  return result;
}

ApplyResult KeepingOperation::keep_and_apply(const std::string& unkept) {
  runner_.rely_on({});
  taken_.clear();
  const bool explains_storage =
      losses_.may_hide && std::ranges::count(losses_.listed, db::Loss::Kind::kRewrite, &db::Loss::kind) > 0;
  if (losses_.destroys || explains_storage || !unkept.empty()) {
    if (auto ended = plan(unkept)) return std::move(*ended);
  }
  if (!plan_.undeclared.empty() && is_only_inferred_pre_deploy(step_)) {
    const std::string objects = listed_objects(plan_.undeclared);
    return failed("the migration drops " + objects + ", which its text does not show",
                  advice_on_undeclared(step_.step.id, plan_.undeclared),
                  CodedMessage{"DROP_UNDECLARED", {{"objects", objects}}});
  }
  for (const db::PlannedCopy& copy : plan_.copies) {
    if (auto ended = take(copy)) return std::move(*ended);
  }
  if (!plan_.copies.empty() && context_.options.may_start && !context_.options.may_start()) return Cancelled{};

  KeptData kept;
  if (!taken_.empty()) kept.is_whole = db_.keeping()->are_whole(taken_);
  if (losses_.may_hide) kept.covered = plan_.covered;
  runner_.rely_on(std::move(kept));
  return make_(runner_)->apply();
}

// Only a copy whose original is untouched is replaced, so that of a statement which has committed remains.
EarlyResult KeepingOperation::plan(const std::string& unkept) {
  LockWaiter waiter = runner_.lock_waiter(locks_of_copies(step_));
  TransactionSpec transaction = copy_transaction(false);
  transaction.waiter = &waiter;
  return runner_.in_transaction(transaction, [&](const db::RunOptions&) -> db::Sql<void> {
    SYZYGY_TRY(runner_.require_pending());
    if (!step_.step.atomic) {
      const auto mark = SYZYGY_TRY(runner_.session().ledger().begun(step_.step.id));
      if (mark && mark->direction == step_.step.direction) losses_ = losses_of(step_, first_left(step_, mark->reached));
    }
    SYZYGY_TRY(remove_unused());
    plan_ = SYZYGY_TRY(
        db_.keeping()->plan_copies(with_moves(losses_.listed, context_.options.keep), losses_.runs_code, unkept));
    return {};
  });
}

EarlyResult KeepingOperation::take(const db::PlannedCopy& copy) {
  const std::string objects = listed_objects(copy.objects);
  TransactionSpec transaction = copy_transaction(true);
  transaction.what = "copying " + objects;
  db::Sql<std::optional<db::TakenCopy>> taken;
  EarlyResult ended = runner_.in_transaction(transaction, [&](const db::RunOptions& waits) -> db::Sql<void> {
    SYZYGY_TRY(runner_.require_pending());
    SYZYGY_TRY(db_.keeping()->prepare());
    taken = db_.keeping()->take_copy(copy, step_.step, waits);
    return taken ? db::Sql<void>{} : std::unexpected(taken.error());
  });
  if (ended && !taken && std::holds_alternative<StepFailed>(*ended) &&
      taken.error().kind != db::SqlError::Kind::kLockTimeout) {
    return explain(copy, taken.error());
  }
  if (ended || !taken || !*taken) return ended;
  db_.keeping()->note_copy();
  const db::TakenCopy& kept = taken_.emplace_back(std::move(**taken));
  report(context_.progress, Progress::Kind::kNotice,
         "kept a copy of " + objects + " (" + quantity(kept.rows, "row") + ") until " + kept.expires);
  return std::nullopt;
}

StepFailed KeepingOperation::explain(const db::PlannedCopy& copy, const db::SqlError& error) const {
  const std::string objects = listed_objects(copy.objects);
  const std::string what = "could not keep a copy of " + objects + ": ";
  const std::optional<CopyProblem> problem = db_.classify(error.state) == db::ErrorClass::kCopyTooLarge
                                                 ? too_large(copy, runner_.session().options().keep)
                                                 : obstacle_of(copy);
  if (problem) {
    return failed(what + problem->cause, problem->advice,
                  CodedMessage{"COPY_FAILED", {{"object", objects}, {"cause", problem->cause}}});
  }
  return failed(
      what + error.message, "Fix the error and rerun the command." + advice_to_discard(copy),
      CodedMessage{"COPY_FAILED", {{"object", objects}, {"error", error.message}, {"sql_state", error.state}}});
}

db::Sql<void> KeepingOperation::remove_unused() {
  SYZYGY_TRY(db_.keeping()->prepare());
  return db_.keeping()->remove_unused_copies();
}

StepFailed KeepingOperation::failed(const std::string& what, const std::string& advice, CodedMessage coded) const {
  StepFailed failure;
  failure.file = step_.file;
  failure.cause = what;
  failure.message = step_.file + ": " + what + "\nStep " + step_.step.id.value + " was not applied. " + advice;
  failure.coded = std::move(coded);
  failure.coded.arguments["hint"] = advice;
  return failure;
}

void KeepingOperation::warn(const std::string& text) { report(context_.progress, Progress::Kind::kWarning, text); }

Result<std::vector<CopyWarning>> foresee_copies(TargetSession& session, const migration::PlannedStep& step,
                                                const KeepOptions& keep) {
  db::Driver& db = session.db();
  const StepLosses losses = losses_of(step);
  std::vector<CopyWarning> warnings;
  if (db.keeping() == nullptr || !losses.destroys) return warnings;
  const auto plan_copies = [&]() -> db::Sql<db::CopyPlan> {
    SYZYGY_TRY(db.begin_read());
    SYZYGY_TRY(db.table_locking()->limit_lock_wait(session.options().lock_timeout));
    SYZYGY_TRY(db.keeping()->prepare());
    auto planned = SYZYGY_TRY(db.keeping()->plan_copies(with_moves(losses.listed, keep), losses.runs_code, ""));
    db.rollback();
    return planned;
  };
  const auto plan = SYZYGY_TRY(session.with_retries<db::CopyPlan>("plan the copies", plan_copies));
  for (const db::PlannedCopy& copy : plan.copies) {
    const auto obstacle = obstacle_of(copy);
    if (!obstacle && copy.bytes <= session.options().keep.bytes_max) continue;
    const CopyProblem problem = obstacle.value_or(too_large(copy, session.options().keep));
    warnings.push_back({.text = "step " + step.step.id.value + (obstacle ? " will" : " may") +
                                " be unable to keep a copy of " + listed_objects(copy.objects) + ": " + problem.cause,
                        .advice = problem.advice,
                        .is_certain = obstacle.has_value()});
  }
  return warnings;
}

}  // namespace syzygy::applier
