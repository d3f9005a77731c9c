// settle.cpp - determines the outcome of a step whose connection was lost.
#include <algorithm>
#include <utility>

#include "applier/guarded_target.h"

namespace syzygy::migration {

SettleResult GuardedTarget::settle(const RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                                   std::stop_token stop) {
  const Deadline deadline(wait_max);
  Backoff backoff(options_.retry_delay_min, options_.retry_delay_max);
  RunOptions until_stopped;
  until_stopped.stop = stop;

  // One poll: the outcome, or the blocker.
  const auto look = [&]() -> Sql<std::variant<Settled, NotGiven>> {
    if (Sessions* sessions = db_->sessions()) sessions->end_lost_session();
    if (!db_->connected())
      return std::unexpected(SqlError{SqlError::Kind::kLost, "the connection was lost again", "", 0});
    const bool locks = db_->why_no_step_lock().empty();
    if (break_glass_) {
      auto held = db_->try_step_lock(StepLock::kExclusive);
      if (!held) return std::unexpected(held.error());
      if (!*held) {
        auto holder = db_->step_lock_holder();
        if (!holder) return std::unexpected(holder.error());
        return NotGiven{std::move(*holder)};
      }
    }
    auto taken = take_row();
    if (!taken) return std::unexpected(taken.error());
    if (auto* blocked = std::get_if<NotGiven>(&*taken)) return std::move(*blocked);
    if (!step.atomic && locks && !break_glass_) {
      auto free = db_->step_lock_free(StepLock::kExclusive);
      if (!free || !*free) {
        db_->rollback();
        if (!free) return std::unexpected(free.error());
        auto holder = db_->step_lock_holder();
        if (!holder) return std::unexpected(holder.error());
        return NotGiven{std::move(*holder)};
      }
    }
    auto snap = read_snapshot(run.round);
    db_->rollback();
    if (!snap) return std::unexpected(snap.error());
    if (auto durable = db_->flush(until_stopped, std::nullopt); !durable) return std::unexpected(durable.error());
    Settled settled;
    const bool begun = std::ranges::any_of(snap->begun, [&](const BegunStep& one) {
      return same_id(one.id, step.id) && one.round == run.round && one.ended.empty();
    });
    if (snap->claim.token != run.token || snap->claim.incarnation != run.incarnation) {
      settled.what = Settled::What::kFencedOut;
    } else if (is_done(*snap, step)) {
      settled.what = Settled::What::kApplied;
    } else {
      settled.what = begun ? Settled::What::kBegun : Settled::What::kNotApplied;
    }
    settled.snapshot = std::move(*snap);
    return settled;
  };

  for (;;) {
    if (stop.stop_requested()) return SettleCancelled{};
    auto connected = db_->connect();
    std::optional<Error> trouble;
    if (!connected) {
      trouble = connected.error();
      tell(progress, {.kind = Progress::Kind::kReconnecting, .text = trouble->message, .blocker = std::nullopt});
    } else {
      auto seen = look();
      if (!seen) {
        db_->rollback();
        trouble = to_error(seen.error(), *db_, "determine the outcome of step " + step.id.value);
        if (seen.error().kind != SqlError::Kind::kLost && seen.error().kind != SqlError::Kind::kLockTimeout) {
          return *trouble;
        }
        tell(progress, {.kind = Progress::Kind::kReconnecting, .text = trouble->message, .blocker = std::nullopt});
      } else if (auto* settled = std::get_if<Settled>(&*seen)) {
        return std::move(*settled);
      } else {
        const auto& blocker = std::get<NotGiven>(*seen).blocker;
        const std::string by = blocker ? blocker->session : "an unidentified session";
        tell(progress, {.kind = Progress::Kind::kBlocked,
                        .text = "waiting for the old session to end: " + by,
                        .blocker = blocker});
        if (deadline.over()) {
          return Error{ErrorCode::kUnavailable,
                       "OLD_SESSION_RUNS",
                       describe() + ": the session whose connection was lost is still running: " + by +
                           ". Wait for it or end it with pg_terminate_backend(), then rerun this command.",
                       {},
                       std::nullopt};
        }
      }
    }
    if (trouble && deadline.over()) return *trouble;
    const Duration delay = trouble ? backoff.next() : options_.poll_interval;
    if (!pause(std::min(delay, deadline.left() + Duration{1}), stop)) return SettleCancelled{};
  }
}

}  // namespace syzygy::migration
