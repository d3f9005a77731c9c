#include "workflow/run/backfill_wait.h"

#include <algorithm>
#include <utility>

#include "applier/progress.h"
#include "db/pacing.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kBackfillPollEvery{500};
constexpr Duration kTenantBackfillsPollEvery{3'000};  // each poll connects to every shard

bool stop_waiting(Ended& ended, int code, Outcome outcome, std::string message) {
  ended.exit_code = code;
  ended.outcome = outcome;
  ended.message = (ended.steps_done > 0 ? ended.message + "; " : "") + std::move(message);
  return false;
}

std::string cause_of(const history::BackfillRecord& backfill, const Migrations& migrations,
                     const migration::CommandFlags& flags) {
  const bool removed = migration::find_migration(migrations.directory(), backfill.step.id) == nullptr &&
                       backfill.control != history::BackfillControl::kCancel;
  return removed ? removed_backfill_advice(backfill, flags) : backfill_cause(backfill, flags);
}

std::string waiting_text(const migration::MigrationPlan& plan, const history::BackfillRecord& backfill,
                         const std::string& cause) {
  const migration::WaitingStep& first = plan.waiting.front();
  return "migration " + first.id.value + " (" + first.why + ")" +
         (plan.waiting.size() > 1 ? " and " + std::to_string(plan.waiting.size() - 1) + " more wait" : " waits") +
         " for backfill " + backfill_line(backfill) + (cause.empty() ? "" : "\n" + cause);
}

void name_incomplete(Ended& ended, const history::Snapshot& snapshot, const Migrations& migrations,
                     const migration::CommandFlags& flags) {
  for (const history::BackfillRecord& backfill : snapshot.backfills) {
    const std::string cause = cause_of(backfill, migrations, flags);
    ended.message += "\nincomplete backfill " + backfill_line(backfill) + (cause.empty() ? "" : "\n" + cause);
  }
}

Result<history::Snapshot> snapshot_with_all_backfills(Migrations& migrations) {
  auto snapshot = SYZYGY_TRY(migrations.target().snapshot());
  snapshot.backfills = SYZYGY_TRY(migrations.incomplete_backfills(snapshot));
  return snapshot;
}

// A read that fails may be the first sign of a failover, so it is repeated until the new primary can answer.
Result<history::Snapshot> snapshot_after_failover(const Context& context, Migrations& migrations) {
  constexpr Duration kFailoverPatience{30'000};
  const BootTime until = BootClock::now() + kFailoverPatience;
  auto snapshot = snapshot_with_all_backfills(migrations);
  if (!snapshot) context.reporter.warn("could not confirm that the backfill is queued: " + snapshot.error().message);
  while (!snapshot && BootClock::now() < until && context.stop.signal() == 0) {
    static_cast<void>(db::pause(kBackfillPollEvery, context.quit));
    snapshot = snapshot_with_all_backfills(migrations);
  }
  return snapshot;
}

history::Snapshot without_backfills_of_tenants(history::Snapshot snapshot) {
  const history::StepStates states(snapshot);
  std::erase_if(snapshot.backfills, [&](const history::BackfillRecord& backfill) {
    return backfill.background && states.is_applied(backfill.step.id);
  });
  return snapshot;
}

}  // namespace

bool BackfillWait::runs_again(Ended& ended) {
  const Migrations::SeenBackfills seen = migrations_.take_seen_backfills();
  const bool only_voted =
      ended.outcome == Outcome::kVoted || ended.outcome == Outcome::kVoteReplaced || ended.outcome == Outcome::kPending;
  const bool succeeded = ended.exit_code == kExitOk && !only_voted;
  const bool again = succeeded && seen.incomplete && await(ended, seen);
  context_.reporter.show("");
  static_cast<void>(migrations_.take_seen_backfills());
  ended.steps_done += earlier_steps_;
  earlier_steps_ = ended.steps_done;
  return again;
}

bool BackfillWait::await(Ended& ended, const Migrations::SeenBackfills& seen) {
  const migration::CommandFlags flags = command_flags(context_.config);
  if (!seen.waiting) {
    const auto snapshot =
        seen.queued ? snapshot_after_failover(context_, migrations_) : snapshot_with_all_backfills(migrations_);
    if (!snapshot) return false;
    if (seen.queued && !history::is_done(*snapshot, *seen.queued)) return true;  // lost in a failover
    name_incomplete(ended, *snapshot, migrations_, flags);
    return false;
  }
  std::optional<migration::MigrationPlan> plan;
  std::pair<std::size_t, std::size_t> planned_for;  // the sizes of the history and of its incomplete backfills
  std::optional<history::BackfillState> reported;
  BootTime report_at{};
  for (;;) {
    if (const int signal = context_.stop.signal()) {
      return stop_waiting(ended, kExitSignalBase + signal, Outcome::kLeft, "interrupted while waiting for a backfill");
    }
    const bool over = BootClock::now() >= until_;
    const auto snapshot = snapshot_with_all_backfills(migrations_);
    if (!snapshot) {
      if (over) return stop_waiting(ended, kExitDatabase, Outcome::kPlanFailed, snapshot.error().message);
      context_.reporter.warn(snapshot.error().message);
      static_cast<void>(db::pause(kBackfillPollEvery, context_.quit));
      continue;
    }
    const std::pair sizes(snapshot->applied.size(), snapshot->backfills.size());
    const auto awaited = [&] {
      return std::ranges::find_if(snapshot->backfills, [&](const history::BackfillRecord& one) {
        return same_id(one.step.id, plan->waiting.front().backfill);
      });
    };
    if (!plan || sizes != planned_for || awaited() == snapshot->backfills.end()) {
      auto made = migrations_.plan(without_backfills_of_tenants(*snapshot), flags);
      if (!made) return stop_waiting(ended, plan_exit_code(made.error()), Outcome::kPlanFailed, made.error().message);
      plan = std::move(*made);
      planned_for = sizes;
    }
    if (!plan->steps.empty()) return true;
    if (plan->waiting.empty()) {  // another party has applied them
      name_incomplete(ended, *snapshot, migrations_, flags);
      return false;
    }
    if (awaited() == snapshot->backfills.end()) continue;  // a tenant has queued it since the snapshot
    const history::BackfillRecord& backfill = *awaited();
    const std::string text = waiting_text(*plan, backfill, cause_of(backfill, migrations_, flags));
    if (backfill.state() == history::BackfillState::kCancelled)
      return stop_waiting(ended, kExitGate, Outcome::kTimeout, text);
    if (context_.config.exits_when_pending) {
      for (const migration::WaitingStep& step : plan->waiting) ended.pending.push_back(step.id.value);
      return stop_waiting(ended, kExitOk, Outcome::kPending,
                          text + "\nA later run applies the rest when the backfill is complete.");
    }
    if (over) {
      return stop_waiting(ended, kExitGate, Outcome::kTimeout,
                          text + "\nRerun this command when the backfill is complete, or raise --timeout");
    }
    const bool throttles = backfill.has_worker() && reported == history::BackfillState::kThrottled;
    if ((reported != backfill.state() && !throttles) || BootClock::now() >= report_at) {
      context_.reporter.info(text);
      reported = backfill.state();
      report_at = BootClock::now() + applier::kReportIntervalMax;
    }
    context_.reporter.show(progress_bar(backfill));
    static_cast<void>(
        db::pause(migrations_.fleet() == nullptr ? kBackfillPollEvery : kTenantBackfillsPollEvery, context_.quit));
  }
}

}  // namespace syzygy::workflow
