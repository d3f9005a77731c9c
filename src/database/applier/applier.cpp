#include "applier/applier.h"

#include <algorithm>
#include <utility>

#include "applier/compare.h"
#include "base/kill_point.h"
#include "db/pacing.h"

namespace syzygy::applier {
namespace {

Changed missing_step(const StepId& id) {
  return {"step " + id.value + " of this run is missing from the history after reconnecting"};
}

class StepLoop {
 public:
  StepLoop(StepTarget& target, const RunRequest& request, const RunObserver& observer, const std::stop_token& stop)
      : target_(target), request_(request), observer_(observer), stop_(stop) {}

  RunSummary run() {
    const std::span<const Step> plan = request_.plan;
    Completed completed;
    for (index_ = request_.from; index_ < plan.size(); ++index_) {
      const auto step = std::ranges::find(request_.pending, plan[index_], &migration::PlannedStep::step);
      if (step == request_.pending.end()) return {NotPending{}, index_};
      options_.last = index_ + 1 == plan.size();
      options_.allows_filtered_rows = request_.allow_filtered_rows.contains(plan[index_].id);
      const auto keep = request_.keep.find(plan[index_].id);
      options_.keep = keep == request_.keep.end() ? KeepOptions{} : keep->second;
      if (index_ > 0) options_.predecessor = plan[index_ - 1];
      if (observer_.on_step) observer_.on_step(index_);
      SYZYGY_KILL_POINT("applier.before_step");
      RunEnding ending = apply(*step);
      if (options_.last && std::holds_alternative<Completed>(ending) && !target_.is_connected() &&
          !stop_.stop_requested()) {
        ending = confirm(*step);
      }
      if (!std::holds_alternative<Completed>(ending)) return {std::move(ending), index_};
      SYZYGY_KILL_POINT("applier.after_step");
      completed = std::get<Completed>(ending);
    }
    return {completed, plan.size()};
  }

 private:
  // Completed: this step is in the history.
  RunEnding apply(const migration::PlannedStep& step) {
    Backoff delays(request_.retry_delay_min, request_.retry_delay_max);
    for (int losses = 1;; ++losses) {
      ApplyResult result = target_.apply_step(request_.run, step, options_, progress_, stop_);
      if (const auto* applied = std::get_if<Applied>(&result)) {
        report_applied(step, applied->took);
        return Completed{applied->outcome_written};
      }
      if (auto* changed = std::get_if<Changed>(&result)) return std::move(*changed);
      if (const auto* fenced_out = std::get_if<FencedOut>(&result)) return *fenced_out;
      if (auto* failed = std::get_if<StepFailed>(&result)) return std::move(*failed);
      if (const auto* cancelled = std::get_if<Cancelled>(&result)) return *cancelled;

      Error& lost = std::get<Lost>(result).error;
      if (auto ending = settle(step, lost)) {
        if (std::holds_alternative<Completed>(*ending)) report_applied(step, std::nullopt);
        return std::move(*ending);
      }
      if (losses >= request_.losses_max) return ConnectionUnstable{losses, std::move(lost)};
      if (!db::pause(delays.pause(db::chance()), stop_)) return Cancelled{step.step.atomic};
    }
  }

  // The connection has ended after the commit, as the step closed its change log or counted its rows. If the cause was
  // a failover, the step may be gone, and no later step would notice.
  RunEnding confirm(const migration::PlannedStep& step) {
    const auto lost = failure(ErrorCode::kUnavailable, "DATABASE_UNREACHABLE", "it ended after the commit");
    return settle(step, lost.error()).value_or(missing_step(step.step.id));
  }

  // Nullopt: the step is not applied and can be repeated.
  std::optional<RunEnding> settle(const migration::PlannedStep& step, const Error& lost) {
    if (observer_.on_connection_lost) observer_.on_connection_lost(index_, lost);
    SettleResult result = target_.settle(request_.run, step.step, request_.settle_max, progress_, stop_);
    if (auto* error = std::get_if<Error>(&result)) return Unsettled{std::move(*error)};
    const auto* settled = std::get_if<Settled>(&result);
    if (settled == nullptr) return Unsettled{};
    switch (settled->what) {
      case Settled::What::kApplied:
        break;
      case Settled::What::kNotApplied:
        // A step in a new database may not check its predecessor, whose unflushed commit a server crash can have lost.
        return request_.run.empty_database ? lost_earlier_step(settled->snapshot) : std::nullopt;
      case Settled::What::kBegun:
        return PartlyApplied{};
      case Settled::What::kFencedOut:
        return FencedOut{settled->snapshot.claim.token, false};
    }
    // The new connection may lead to a promoted standby, so the earlier steps are checked in this snapshot too.
    return lost_earlier_step(settled->snapshot).value_or(Completed{settled->snapshot.outcome.has_value()});
  }

  [[nodiscard]] std::optional<RunEnding> lost_earlier_step(const history::Snapshot& snapshot) const {
    Plan earlier;
    const std::span<const Step> steps = request_.plan.first(index_);
    earlier.steps.assign(steps.begin(), steps.end());
    const auto missing = first_missing(earlier, snapshot);
    if (!missing) return std::nullopt;
    return missing_step(*missing);
  }

  void report_applied(const migration::PlannedStep& step, std::optional<Duration> took) const {
    if (observer_.on_applied) observer_.on_applied(step, took);
  }

  StepTarget& target_;
  const RunRequest& request_;
  const RunObserver& observer_;
  const std::stop_token& stop_;
  const OnProgress progress_ = [this](const Progress& event) {
    if (observer_.on_progress) observer_.on_progress(index_, event);
  };
  ApplyOptions options_;
  std::size_t index_ = 0;
};

}  // namespace

RunSummary apply_steps(StepTarget& target, const RunRequest& request, const RunObserver& observer,
                       const std::stop_token& stop) {
  return StepLoop(target, request, observer, stop).run();
}

}  // namespace syzygy::applier
