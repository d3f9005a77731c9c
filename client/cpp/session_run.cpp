// session_run.cpp - the applier's calls, on the caller's thread.
//
// Each call reads the run's token under the lock, calls the daemon without it, merges the answer, and only then changes
// the run's state: merge() needs the token to remember the run's round, and to recognise a grant of a former epoch.
#include "client/cpp/session_impl.h"

#include <algorithm>
#include <utility>
#include "base/reasons.h"

namespace syzygy {
namespace {

using namespace happening;  // NOLINT(google-build-using-namespace): its names are this file's subject

constexpr Duration kReportAfterStop{10'000};

Error not_delivered(const Error& why) {
  Error error = why;
  error.reason = "REPORT_NOT_DELIVERED";
  error.message = "Could not report the result of the run to the daemon: " + why.message;
  return error;
}

// A proxy whose daemon is down answers as if the call did not exist. That is an outage, which the applier waits out.
// The refusal is final only if it is repeated after a daemon has responded.
Result<v1::BeginStepResponse> ask_to_begin(Client& client, const v1::BeginStepRequest& request, const Bound& bound) {
  auto answer = client.begin_step(request, bound);
  if (!answer && answer.error().reason == reasons::kNotSyzygy) {
    v1::GetTargetRequest probe;
    probe.set_target(request.target());
    if (auto target = client.get_target(probe, bound); !target) {
      if (target.error().reason == reasons::kNotSyzygy) target.error().code = ErrorCode::kUnavailable;
      return std::unexpected(std::move(target.error()));
    }
    answer = client.begin_step(request, bound);
  }
  return answer;
}

}  // namespace

void Session::Impl::end_run() {
  self_.running = Token{};
  confirmed_ = false;
}

Result<v1::ConfirmResponse> Session::Impl::confirm(const Claimed& claimed, BootTime until) {
  v1::ConfirmRequest request;
  {
    const std::lock_guard lock(mutex_);
    if (self_.running == Token{}) {
      return failure(ErrorCode::kFailedPrecondition, "NOT_ELECTED",
                     "This process was not elected: there is no claim to confirm. Wait for the election first.");
    }
    request.set_token(self_.running.value);
    request.set_round_id(self_.running_round.value);
  }
  *request.mutable_request() = next_request();
  request.set_target(options_.target.value);
  request.set_claim(claimed.claim);
  request.set_fenced(claimed.fenced);
  if (claimed.finding) *request.mutable_finding() = *claimed.finding;
  request.set_row_token(claimed.row_token.value);
  request.set_reason(claimed.reason);
  if (!claimed.coded_reason.code().empty()) *request.mutable_coded_reason() = claimed.coded_reason;

  const BootTime sent_at = BootClock::now();
  auto answer = client_->confirm(request, Bound{until, stop_told_ ? nullptr : stop_});
  if (answer) {
    // The time of the first attempt, because the daemon may have counted the lease from that one.
    set_lease(sent_at, answer->lease_left(), nullptr);
    merge(answer->target(), nullptr, false);
  }
  const std::lock_guard lock(mutex_);
  if (answer && answer->verdict() == v1::VERDICT_PROCEED) {
    self_.fenced = claimed.fenced;
    confirmed_ = true;  // after set_lease(), or must_stop() would judge an unfenced run by the waiter's lease
    return answer;
  }
  const bool stopped = !answer && answer.error().reason == reasons::kStopped;
  if (!stopped) self_.running = Token{};  // after a stop it is the caller's leave() that ends the run
  if (answer && answer->verdict() != v1::VERDICT_STOP) {
    return failure(ErrorCode::kInternal, "VERDICT_UNKNOWN",
                   "The daemon answered the claim with verdict " + std::to_string(answer->verdict()) +
                       ", which this client does not know. Nothing was applied. Upgrade this client.");
  }
  return answer;
}

Result<v1::BeginStepResponse> Session::Impl::begin_step(const StepStart& step, BootTime until) {
  v1::BeginStepRequest request;
  {
    const std::lock_guard lock(mutex_);
    if (!confirmed_) {
      return failure(ErrorCode::kFailedPrecondition, "NOT_ELECTED",
                     "This process has no active run: there is no step to begin.");
    }
    request.set_token(self_.running.value);
    request.set_round_id(self_.running_round.value);
  }
  *request.mutable_request() = next_request();
  request.set_target(options_.target.value);
  request.set_step_index(static_cast<std::uint32_t>(step.index));
  request.set_backfill(step.backfill);
  request.set_only_indexes(step.only_indexes);
  for (const StepId& id : step.after_backfills) request.add_after_backfills(id.value);

  auto answer = ask_to_begin(*client_, request, Bound{until, stop_});
  if (!answer || !answer->has_target()) return answer;
  merge(answer->target(), nullptr, false);
  const v1::Round* round = find_round(answer->target(), RoundId(request.round_id()));
  if (round != nullptr && stopped_between_steps(*round)) {
    const std::lock_guard lock(mutex_);
    end_run();
    progress_.reset();
  }
  return answer;
}

Result<v1::ReportResponse> Session::Impl::report(const RunResult& result, BootTime until) {
  v1::ReportRequest request;
  {
    const std::lock_guard lock(mutex_);
    if (self_.running == Token{}) {
      return failure(ErrorCode::kFailedPrecondition, "NOT_ELECTED",
                     "This process has no active run: there is nothing to report.");
    }
    request.set_token(self_.running.value);
    request.set_round_id(self_.running_round.value);
    if (const auto known = memory(true)) *request.mutable_memory() = *known;
    progress_.reset();  // superseded by the report
  }
  *request.mutable_request() = next_request();
  request.set_target(options_.target.value);
  request.set_result(result.result);
  request.set_message(result.message);
  if (!result.coded_message.code().empty()) *request.mutable_coded_message() = result.coded_message;
  request.set_failed_step(result.failed_step);
  request.set_exit_code(result.exit_code);
  request.set_steps_done(result.steps_done);
  request.set_in_target(result.in_target);
  request.set_session_ended(result.session_ended);
  request.set_row_token(result.row_token.value);

  // A stop request shortens the time, whether it came before or comes now; the request stays the same one.
  const auto hurried = [&] { return std::min(until, plus(BootClock::now(), kReportAfterStop)); };
  auto answer = client_->report(request, stop_wanted() ? Bound{hurried(), nullptr} : Bound{until, stop_});
  if (!answer && answer.error().reason == reasons::kStopped)
    answer = client_->report(request, Bound{hurried(), nullptr});
  if (answer) merge(answer->target(), nullptr, false);
  {
    const std::lock_guard lock(mutex_);
    end_run();
  }
  if (answer) return answer;
  report_lost_ = may_heal(answer.error());
  if (report_lost_) return std::unexpected(not_delivered(answer.error()));
  return answer;
}

Result<v1::LeaveResponse> Session::Impl::leave(std::string reason, bool session_ended,
                                               std::optional<v1::Finding> finding) {
  if (join_flight_) cancel_join();  // first, because a process may have only one request in flight
  v1::LeaveRequest request;
  bool ran = false;
  {
    const std::lock_guard lock(mutex_);
    ran = self_.running != Token{};
    request.set_token(self_.running.value);
  }
  *request.mutable_request() = next_request();
  request.set_target(options_.target.value);
  request.set_reason(std::move(reason));
  request.set_session_ended(session_ended);
  if (finding) *request.mutable_finding() = *finding;
  auto answer = client_->leave(request, Bound{plus(BootClock::now(), options_.leave_bound), nullptr});
  if (answer) merge(answer->target(), nullptr, false);
  {
    const std::lock_guard lock(mutex_);
    end_run();
    member_ = false;  // under the same lock, so that no renewal is sent without the token
  }
  phase_ = Phase::kLeft;
  left_told_ = answer.has_value();
  // A process that only waited is done. After a stopped run the round may get an outcome, which next() returns.
  if (!ran) last_ = Stopped{stop_wanted() ? stop_->signal() : 0, answer.has_value()};
  return answer;
}

void Session::Impl::progress(v1::StepProgress step) {
  {
    const std::lock_guard lock(mutex_);
    if (self_.running == Token{} || ending_.signal() != 0) return;
    progress_ = std::move(step);
    if (!progress_thread_.joinable()) progress_thread_ = std::thread([this] { send_progress(); });
  }
  progress_waker_->wake();
}

Session::MustStop Session::Impl::must_stop() const {
  const std::lock_guard lock(mutex_);
  if (stop_wanted()) return MustStop::kRequested;
  if (self_.running == Token{}) return MustStop::kNo;
  if (severed_) return MustStop::kSevered;
  if (lease_is_over()) return MustStop::kLeaseOver;
  if (view_ == nullptr) return MustStop::kNo;
  const Move move = next_move(*view_, self_);
  const auto* stop = std::get_if<moves::Stop>(&move);
  if (stop == nullptr) return MustStop::kNo;
  return stop->why == moves::Stop::Why::kSevered ? MustStop::kSevered : MustStop::kTokenLost;
}

void Session::Impl::close() {
  if (std::exchange(closed_, true)) return;
  bool waiting = false;
  {
    const std::lock_guard lock(mutex_);
    // A run that the caller abandoned without a report may still be active, so its lease has to expire.
    waiting = member_ && self_.running == Token{} && !report_lost_;
  }
  if (join_flight_) waiting = cancel_join();
  if (to_acknowledge_) {
    v1::LeaveRequest request;
    *request.mutable_request() = next_request();
    request.set_target(options_.target.value);
    request.set_reason("the failure was reported");
    request.set_acknowledge(*to_acknowledge_);
    request.set_party(options_.party.value);
    // If this is lost, the party is shown the failure once more. That is safe, and only costs one retry.
    static_cast<void>(client_->leave(request, Bound{plus(BootClock::now(), options_.leave_bound), nullptr}));
  } else if (waiting) {
    say_goodbye("stopped waiting");
  }
  end_threads();
  if (!last_) last_ = Stopped{stop_wanted() ? stop_->signal() : 0, waiting};
}

}  // namespace syzygy
