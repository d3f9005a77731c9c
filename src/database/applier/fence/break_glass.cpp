#include "applier/fence/break_glass.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "applier/fence/fence_row.h"
#include "applier/progress.h"
#include "base/kill_point.h"
#include "base/name.h"

namespace syzygy::applier {
namespace {

Error coordinated_error(const std::string& place, const history::Coordinated& by) {
  return {ErrorCode::kFailedPrecondition,
          "COORDINATED",
          place + " is coordinated by a daemon (application " + escape_controls(by.application) +
              (by.target.empty() ? "" : ", target " + escape_controls(by.target)) +
              "), so a local run is refused. Nothing was applied. Point --database or DATABASE_URL at a development "
              "database, or migrate this one through its daemon.",
          {{"application", by.application}, {"target", by.target}},
          std::nullopt};
}

std::string kind_of(const BreakGlass& request) { return request.local ? "local" : "break-glass"; }

// The waits and the claim with which a run begins.
class Takeover {
 public:
  Takeover(TargetSession& session, const BreakGlass& request, const OnProgress& progress, const std::stop_token& stop)
      : session_(session), request_(request), progress_(progress), stop_(stop) {}

  // nullopt: this session holds it.
  std::optional<BreakGlassResult> take_step_lock() {
    for (;;) {
      const auto held = db_.try_step_lock(db::StepLock::kExclusive);
      if (!held) return give_up(held.error());
      if (*held) return std::nullopt;
      const auto holder = db_.step_lock_holder();
      if (!holder) return give_up(holder.error());
      if (auto over = wait(*holder)) return over;
    }
  }

  // Commits a new token. REQUIRES: the step lock.
  std::expected<Token, BreakGlassResult> claim() {
    for (;;) {
      const auto taken = take_fence_row(session_);
      if (!taken && taken.error().kind != db::SqlError::Kind::kLockTimeout)
        return std::unexpected(give_up(taken.error()));
      const auto* fence = taken ? std::get_if<history::Ledger::Fence>(&*taken) : nullptr;
      if (fence == nullptr) {
        if (auto over = wait(taken ? std::get<LockBusy>(*taken).blocker : std::nullopt))
          return std::unexpected(std::move(*over));
        continue;
      }
      if (auto refusal = refuses(*fence)) return std::unexpected(std::move(*refusal));
      const Duration left = time_left_of(fence->claim);
      if (left == Duration{0}) return commit_token(*fence);
      db_.rollback();
      report_unfenced(fence->claim);
      if (!db::pause(std::min(options_.poll_interval, left), stop_)) return std::unexpected(ClaimCancelled{false});
    }
  }

 private:
  Error give_up(const db::SqlError& error) {
    db_.disconnect();
    return db::to_error(error, db_, "start the " + kind_of(request_) + " run");
  }

  // Pauses between two polls. nullopt: poll again.
  std::optional<BreakGlassResult> wait(const std::optional<db::Blocker>& blocker) {
    if (deadline_.over()) return ClaimBlocked{blocker.value_or(db::Blocker{}), false};
    if (blocker) blockers_.handle(*blocker);
    if (!db::pause(options_.poll_interval, stop_)) return ClaimCancelled{false};
    return std::nullopt;
  }

  // An error ends the transaction.
  std::optional<Error> refuses(const history::Ledger::Fence& fence) {
    if (auto other = refuses_other_name(db_.describe(), options_, fence.target)) {
      db_.rollback();
      return other;
    }
    if (!request_.local) return std::nullopt;
    // Checked under the fence row, because a party may have joined since the caller checked.
    const auto by = ledger_.coordinated(session_.identity());
    if (!by) return give_up(by.error());
    if (!*by) return std::nullopt;
    db_.rollback();
    return coordinated_error(db_.describe(), **by);
  }

  // How long the previous run may still be active. 0: it is fenced, or counts as stopped.
  Duration time_left_of(const history::ClaimRow& previous) {
    if (previous.fenced || previous.ended || request_.attest_stopped) return Duration{0};
    if (!unfenced_run_) unfenced_run_.emplace(request_.unfenced_wait);
    return unfenced_run_->over() ? Duration{0} : unfenced_run_->left() + Duration{1};
  }

  void report_unfenced(const history::ClaimRow& previous) const {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(request_.unfenced_wait).count();
    report(progress_, Progress::Kind::kBlocked,
           "the previous run (token " + std::to_string(previous.token.value) +
               ") was unfenced and may still be running; waiting " + std::to_string(seconds) +
               " s (--attest-stopped skips this)");
  }

  std::expected<Token, BreakGlassResult> commit_token(const history::Ledger::Fence& fence) {
    // A lost store may have granted tokens that were never claimed. Skip past them.
    const Token token{fence.claim.token.value + kBreakGlassLeap};
    const history::ClaimRow own{token, request_.incarnation, request_.round, true, true};
    auto written = write_claim(session_, own, fence);
    if (written && !request_.local) {
      written = ledger_.write_audit({"break-glass", StepId{},
                                     "round " + request_.round.value + ", above token " +
                                         std::to_string(fence.claim.token.value) +
                                         (request_.attest_stopped ? ", previous run attested as stopped" : ""),
                                     request_.who, request_.reason, Instant{}, token});
    }
    if (written) {
      SYZYGY_KILL_POINT("target_break_glass_before_commit");
      written = db_.commit();
      SYZYGY_KILL_POINT("target_break_glass_after_commit");
    }
    if (!written) return std::unexpected(give_up(written.error()));
    return token;
  }

  TargetSession& session_;
  const BreakGlass& request_;
  const OnProgress& progress_;
  const std::stop_token& stop_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
  const db::Deadline deadline_{request_.wait_max};
  BlockerHandler blockers_{db_, request_.policy, progress_, request_.local};
  std::optional<db::Deadline> unfenced_run_;  // when the previous run counts as stopped
};

}  // namespace

BreakGlassResult BreakGlassRun::break_glass_begin(const BreakGlass& request, const OnProgress& progress,
                                                  const std::stop_token& stop) {
  Takeover takeover(session_, request, progress, stop);
  if (auto connected = db_.connect(); !connected) return connected.error();
  if (const std::string why = db_.why_no_step_lock(); !why.empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "BREAK_GLASS_NEEDS_DIRECT_CONNECTION",
                 "A " + kind_of(request) + " run needs a direct connection: " + why +
                     ". Set --database to the server's own address.",
                 {},
                 std::nullopt};
  }
  // The lock comes first, so that no other process can claim in between.
  if (auto result = takeover.take_step_lock()) return std::move(*result);
  const auto token = takeover.claim();
  if (!token) {
    db_.disconnect();  // releases the lock
    return token.error();
  }
  session_.set_break_glass(true);
  auto snapshot = reader_.snapshot(request.round);
  if (snapshot) return BreakGlassStarted{*token, std::move(*snapshot)};
  static_cast<void>(break_glass_end());
  return snapshot.error();
}

Result<void> BreakGlassRun::break_glass_end() {
  session_.set_break_glass(false);
  db_.disconnect();  // the lock ends with the session, whatever state it is in
  return {};
}

Result<void> BreakGlassRun::refuse_coordinated() {
  SYZYGY_TRY(session_.read_identity());
  const auto by = session_.with_retries<std::optional<history::Coordinated>>(
      "read the fence", [&] { return ledger_.coordinated(session_.identity()); });
  if (!by) return std::unexpected(by.error());
  if (*by) return std::unexpected(coordinated_error(db_.describe(), **by));
  return {};
}

}  // namespace syzygy::applier
