// apply.cpp - chooses how to apply a step, and writes its history.
#include <algorithm>
#include <utility>

#include "applier/guarded_target.h"
#include "applier/repeat.h"
#include "history/foreign.h"

namespace syzygy::migration {

ApplyResult GuardedTarget::apply_step(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                      const OnProgress& progress, std::stop_token stop) {
  step_ = {};
  // A new session would not hold the lock of a break-glass run; its first transaction reports the loss.
  if (!kept_ && (db_->connected() || !break_glass_)) {
    if (const auto read = snapshot(run.round); !read) return Lost{read.error()};
  }
  ApplyResult result = apply_by_kind({run, step, options, progress, stop});
  // After a warning, the other tool's table may have been given up.
  if (std::holds_alternative<Applied>(result) && kept_ &&
      (kept_->table.empty() || (!is_repeatable(step.step.id) && step_.warnings.empty()))) {
    kept_->wants_table = false;
    kept_->applied = applied_after(step.step);
  } else {
    kept_.reset();
  }
  return result;
}

ApplyResult GuardedTarget::apply_by_kind(const Context& context) {
  const PlannedStep& step = context.step;
  if (step.backfill) return apply_keyed_backfill(context);
  if (!step.step.atomic && db_->recovery() != nullptr) {
    std::vector<std::size_t> work;  // the statements that are not settings
    bool only_timeouts = true;      // of those that are: a backfill sets its own, and can apply no others
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      if (!is_setting(step, i)) {
        work.push_back(i);
      } else if (!step.analyses[i].actions.back().setting.ends_with("_timeout")) {
        only_timeouts = false;
      }
    }
    const std::string_view only = work.size() == 1 ? step.statements[work.front()].text : std::string_view();
    if (const auto backfill = only_timeouts ? read_backfill(only) : std::nullopt) {
      return apply_paged_backfill(context, work.front(), *backfill);
    }
    if (const auto validation = read_validation(only)) return apply_validation(context, work.front(), *validation);
  }
  return apply_with_verified_swaps(context);
}

std::vector<StepId> GuardedTarget::applied_after(const Step& step) const {
  if (kept_->table.empty()) return {};
  std::vector<StepId> applied = kept_->applied;
  std::erase_if(applied, [&](const StepId& id) { return same_id(id, step.id); });
  if (step.direction == Direction::kUp) applied.push_back(step.id);
  return applied;
}

Sql<void> GuardedTarget::write_applied(const RunInfo& run, const Step& step, Duration took, const RunOptions& waits) {
  auto done = db_->require(ledger_.keeps(kept_->table, kept_->applied.size()));
  if (done) done = ledger_.forget_begun(step.id);
  if (done) done = ledger_.write_history(run, step, took);
  // The other tool never learned of a cancelled backfill, so there is nothing to revert in its table.
  const bool changes = step.direction == Direction::kUp ||
                       std::ranges::any_of(kept_->applied, [&](const StepId& id) { return same_id(id, step.id); });
  if (const auto kept = kept_table(kept_->table); done && kept && changes) {
    ForeignWrite row;
    row.if_exists = kept->table;
    row.queries = queries_to_keep(*db_, *kept, step, run.directory, applied_after(step), took, run.who);
    if (!kept_->adopted) {
      // A kept table that lacks a row would say that the other tool has reverted the step.
      row.instead = ledger_.set_kept_table("");
      row.warning = kept->tool + "'s " + kept->table + " refused the row for " + step.id.value +
                    ", so Syzygy no longer updates that table. Do not run " + kept->tool +
                    " on this database, because it would apply migrations again";
    }
    if (!row.queries.empty()) done = db_->write_foreign(row, waits);
    if (!done && !done.error().origin) done.error().origin = Origin{Origin::Part::kOtherHistory};
  }
  step_.proof = ledger_.is_done(step);
  return done;
}

Sql<void> GuardedTarget::write_done(const RunInfo& run, const Step& step, bool last, Duration took,
                                    const RunOptions& waits) {
  auto done = db_->reset_session();
  if (done) done = write_applied(run, step, took, waits);
  if (done) done = ledger_.write_schema(run.who);
  if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
  if (done && last) done = ledger_.write_outcome(run, Outcome::kSucceeded);
  return done;
}

ApplyResult GuardedTarget::record_applied(const Context& context, Guard guard, Left left, Duration took) {
  // The work is committed, so a request to stop must not keep it from being recorded.
  auto ended = in_transaction(
      {context.run, context.step, context.options, context.progress, {}},
      {.points = {"target_history_before_commit", "target_history_after_commit"}, .left = left, .guard = guard},
      [&](const RunOptions& waits) {
        return write_done(context.run, context.step.step, context.options.last, took, waits);
      });
  if (ended) return std::move(*ended);
  return Applied{took, context.options.last};
}

}  // namespace syzygy::migration
