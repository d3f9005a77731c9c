#include "applier/fence/claimer.h"

#include <algorithm>
#include <utility>

#include "base/kill_point.h"

namespace syzygy::applier {
namespace {

constexpr int kLossesMax = 5;  // lost connections before a claim gives up

}  // namespace

ClaimResult Claimer::claim(const ClaimRequest& request, const OnProgress& progress, const std::stop_token& stop) {
  const db::Deadline deadline(request.wait_max);
  std::optional<history::ClaimRow> previous;  // set once the token is committed
  BlockerHandler blockers(db_, request.policy, progress, false);
  int losses = 0;
  for (;;) {
    if (stop.stop_requested()) return ClaimCancelled{previous.has_value()};
    if (auto connected = db_.connect(); !connected) return connected.error();
    auto seen = poll(request, previous);
    if (!seen) {
      db_.rollback();
      if (seen.error().kind == db::SqlError::Kind::kLost && ++losses < kLossesMax) continue;
      if (seen.error().kind != db::SqlError::Kind::kLockTimeout)
        return db::to_error(seen.error(), db_, "claim the target");
    } else if (auto* result = std::get_if<ClaimResult>(&*seen)) {
      return std::move(*result);
    } else {
      const auto& blocker = std::get<LockBusy>(*seen).blocker;
      if (deadline.over()) return ClaimBlocked{blocker.value_or(db::Blocker{}), previous.has_value()};
      // Another claimer's poll holds the lock only briefly, and is not reported.
      if (blocker) blockers.handle(*blocker);
    }
    if (deadline.over()) return ClaimBlocked{{}, previous.has_value()};
    Backoff around(options_.poll_interval, options_.poll_interval);
    if (!db::pause(std::min(around.pause(db::chance()), deadline.left() + Duration{1}), stop))
      return ClaimCancelled{previous.has_value()};
  }
}

Result<Target::Fencing> Claimer::fencing() {
  SYZYGY_TRY(db_.connect());
  const std::string why = db_.why_no_step_lock();
  return Target::Fencing{why.empty(), why};
}

Result<bool> Claimer::mark_ended(Token token, const IncarnationId& incarnation) {
  return session_.with_retries<bool>("record the end of the run", [&]() -> db::Sql<bool> {
    SYZYGY_TRY(db_.begin_write());
    auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    if (!fence.has_value() || fence->claim.token != token || fence->claim.incarnation != incarnation) {
      db_.rollback();
      return false;
    }
    SYZYGY_TRY(ledger_.write_ended());
    SYZYGY_KILL_POINT("target_ended_before_commit");
    SYZYGY_TRY(db_.commit());
    SYZYGY_KILL_POINT("target_ended_after_commit");
    return true;
  });
}

// A result, or the blocker. Sets `previous` when the token is committed.
db::Sql<Claimer::Poll> Claimer::poll(const ClaimRequest& request, std::optional<history::ClaimRow>& previous) {
  if (!previous) {
    auto written = SYZYGY_TRY(commit_token(request));
    if (auto* other = std::get_if<Poll>(&written)) return std::move(*other);
    previous = std::get<history::ClaimRow>(written);
  }
  const auto free = SYZYGY_TRY(db_.step_lock_free(db::StepLock::kExclusive));
  if (!free) return step_lock_busy(db_);
  auto snap = reader_.snapshot(request.round);
  if (!snap) return ClaimResult{snap.error()};
  // Another process may have claimed with a higher token while this one waited for the step lock.
  if (snap->claim.token != request.token || snap->claim.incarnation != request.incarnation) {
    return ClaimResult{ClaimRefused{snap->claim}};
  }
  return ClaimResult{Claimed{std::move(*snap), *previous}};
}

// ClaimRow: the token is committed, and this was the claim before it.
db::Sql<std::variant<history::ClaimRow, Claimer::Poll>> Claimer::commit_token(const ClaimRequest& request) {
  auto taken = SYZYGY_TRY(take_fence_row(session_));
  if (auto* blocked = std::get_if<LockBusy>(&taken)) return Poll{std::move(*blocked)};
  const history::Ledger::Fence& fence = std::get<history::Ledger::Fence>(taken);
  if (auto other = refuses_other_name(db_.describe(), options_, fence.target)) {
    db_.rollback();
    return Poll{ClaimResult{std::move(*other)}};
  }

  // Held exclusively only by a break-glass run, which must not lose the fence in the middle.
  auto busy = SYZYGY_TRY(check_step_lock(db_, db::StepLock::kShared));
  if (busy) return Poll{std::move(*busy)};
  const bool again = fence.claim.token == request.token && fence.claim.incarnation == request.incarnation;
  if (!again && fence.claim.token >= request.token) {
    db_.rollback();
    return Poll{ClaimResult{ClaimRefused{fence.claim}}};
  }
  if (again) {
    db_.rollback();
    return fence.previous;
  }
  // A fenced run need not record its end: the next claim locks it out.
  const history::ClaimRow own{request.token, request.incarnation, request.round, request.fenced, request.fenced};
  if (auto written = write_claim(session_, own, fence); !written) {
    db_.rollback();
    return std::unexpected(written.error());
  }
  SYZYGY_KILL_POINT("target_claim_before_commit");
  if (auto done = db_.commit(); !done) {
    db_.rollback();
    return std::unexpected(done.error());
  }
  SYZYGY_KILL_POINT("target_claim_after_commit");
  return fence.claim;
}

}  // namespace syzygy::applier
