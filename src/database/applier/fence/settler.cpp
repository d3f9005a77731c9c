#include "applier/fence/settler.h"

#include <algorithm>
#include <utility>

#include "applier/progress.h"

namespace syzygy::applier {
namespace {

Settled::What outcome_in(const history::Snapshot& snapshot, const history::RunInfo& run, const Step& step) {
  if (snapshot.claim.token != run.token || snapshot.claim.incarnation != run.incarnation)
    return Settled::What::kFencedOut;
  if (history::is_done(snapshot, step)) return Settled::What::kApplied;
  const bool begun = std::ranges::any_of(snapshot.begun, [&](const history::BegunStep& one) {
    return same_id(one.id, step.id) && one.round == run.round && one.ended.empty();
  });
  return begun ? Settled::What::kBegun : Settled::What::kNotApplied;
}

Error old_session_runs(const std::string& place, const std::string& by) {
  return Error{ErrorCode::kUnavailable,
               "OLD_SESSION_RUNS",
               place + ": the session whose connection was lost is still running: " + by +
                   ". Wait for it or end it with pg_terminate_backend(), then rerun this command.",
               {},
               std::nullopt};
}

}  // namespace

SettleResult Settler::settle(const history::RunInfo& run, const Step& step, Duration wait_max,
                             const OnProgress& progress, const std::stop_token& stop) {
  const db::Deadline deadline(wait_max);
  Backoff backoff(options_.retry_delay_min, options_.retry_delay_max);
  for (;;) {
    if (stop.stop_requested()) return SettleCancelled{};
    std::optional<Error> error;
    if (auto connected = db_.connect(); !connected) {
      error = connected.error();
    } else if (auto seen = poll(run, step, stop); !seen) {
      db_.rollback();
      error = db::to_error(seen.error(), db_, "determine the outcome of step " + step.id.value);
      if (seen.error().kind != db::SqlError::Kind::kLost && seen.error().kind != db::SqlError::Kind::kLockTimeout)
        return *error;
    } else if (auto* settled = std::get_if<Settled>(&*seen)) {
      return std::move(*settled);
    } else {
      const auto& blocker = std::get<LockBusy>(*seen).blocker;
      const std::string by = blocker ? blocker->session : "an unidentified session";
      report(progress, {.kind = Progress::Kind::kBlocked,
                        .text = "waiting for the old session to end: " + by,
                        .coded = CodedMessage{"OLD_SESSION_AWAITED", {{"session", by}}},
                        .blocker = blocker});
      if (deadline.over()) return old_session_runs(db_.describe(), by);
    }
    if (error) report(progress, Progress::Kind::kReconnecting, error->message, CodedMessage{"RECONNECTING"});
    if (error && deadline.over()) return *error;
    const Duration delay = error ? backoff.pause(db::chance()) : options_.poll_interval;
    if (!db::pause(std::min(delay, deadline.left() + Duration{1}), stop)) return SettleCancelled{};
  }
}

// The outcome, or the blocker. The old session has ended if this one can take the locks that it held.
db::Sql<std::variant<Settled, LockBusy>> Settler::poll(const history::RunInfo& run, const Step& step,
                                                       const std::stop_token& stop) {
  if (db::Sessions* sessions = db_.sessions()) sessions->end_lost_session();
  if (!db_.connected())
    return std::unexpected(db::SqlError{db::SqlError::Kind::kLost, "the connection was lost again", "", 0});
  const bool locks = db_.why_no_step_lock().empty();
  if (session_.in_break_glass()) {
    auto held = SYZYGY_TRY(db_.try_step_lock(db::StepLock::kExclusive));
    if (!held) return step_lock_busy(db_);
  }
  auto taken = SYZYGY_TRY(take_fence_row(session_));
  if (auto* blocked = std::get_if<LockBusy>(&taken)) return std::move(*blocked);
  if (!step.atomic && locks && !session_.in_break_glass()) {
    auto busy = SYZYGY_TRY(check_step_lock(db_, db::StepLock::kExclusive));
    if (busy) return std::move(*busy);
  }
  auto snap = reader_.read_snapshot(run.round);
  db_.rollback();
  if (!snap) return std::unexpected(snap.error());
  db::RunOptions until_stopped;
  until_stopped.stop = stop;
  SYZYGY_TRY(db_.flush(until_stopped, std::nullopt));
  const Settled::What what = outcome_in(*snap, run, step);
  return Settled{what, std::move(*snap)};
}

}  // namespace syzygy::applier
