#include "workflow/text/backfill_report.h"

#include <fmt/format.h>

#include "base/duration.h"
#include "base/escaping.h"

namespace syzygy::workflow {
namespace {

using history::BackfillRecord;
using history::BackfillState;

std::string rate_and_estimate(const history::BackfillRecord& backfill) {
  std::string text;
  if (backfill.has_worker() && backfill.rate > 0) text = fmt::format(", {} {}s/s", backfill.rate, backfill.unit());
  if (const auto left = backfill.time_left()) {
    text += ", about " + readable_duration(*left) + (backfill.has_worker() ? " left" : " of work left");
  }
  return text;
}

std::string by_operator(const history::BackfillRecord& backfill) {
  return " by " + sanitize_line(backfill.changed_by) +
         (backfill.reason.empty() ? "" : " (" + sanitize_line(backfill.reason) + ")");
}

}  // namespace

std::string backfill_progress(const history::BackfillRecord& backfill) {
  if (backfill.complete) return "complete";
  return fmt::format("{}, {:.1f}% ({} of {} {}s){}", to_string(backfill.state()), backfill.percent(), backfill.done,
                     backfill.total, backfill.unit(), rate_and_estimate(backfill));
}

std::string backfill_line(const history::BackfillRecord& backfill) {
  return sanitize_line(backfill.step.id.value + (backfill.name.empty() ? "" : "_" + backfill.name) + " on " +
                       backfill.table) +
         ": " + backfill_progress(backfill);
}

std::string progress_bar(const history::BackfillRecord& backfill) {
  constexpr std::size_t kWidth = 20;
  const std::string filled(static_cast<std::size_t>(backfill.percent() / 100 * kWidth), '#');
  const BackfillState state = backfill.state();
  const std::string rest = state == BackfillState::kRunning     ? rate_and_estimate(backfill)
                           : state == BackfillState::kThrottled ? ", " + backfill.throttle.detail
                                                                : ", " + std::string(to_string(state));
  return sanitize_line(
      fmt::format("{} [{:-<{}}] {:.1f}%{}", backfill.step.id.value, filled, kWidth, backfill.percent(), rest));
}

std::string backfill_cause(const history::BackfillRecord& backfill, const migration::CommandFlags& flags) {
  const std::string resume = migration::suggest(migration::suggested::kBackfillResume, flags, {backfill.step.id.value});
  const std::string start = backfill.background
                                ? "To work on it, run: " + migration::suggest(migration::suggested::kBackfillRun, flags)
                                : "The next syzygy migrate resumes it";
  switch (backfill.state()) {
    case BackfillState::kQueued:
      return "No worker is running. " + start;
    case BackfillState::kThrottled:
      return "Waiting: " + sanitize_line(backfill.throttle.detail);
    case BackfillState::kPaused:
      if (!backfill.edit_accepted) return "Paused" + by_operator(backfill) + ". To continue, run: " + resume;
      return "Paused" + by_operator(backfill) +
             " until the next syzygy migrate brings the edited statement. To continue with the old one, run: " + resume;
    case BackfillState::kFailed:
      return "The last batch failed, and must be fixed first: " + sanitize_line(backfill.error) + "\n" + start;
    case BackfillState::kCancelled:
      return "Cancelled" + by_operator(backfill) + ". Remove its file, replace its statement, or run: " + resume;
    case BackfillState::kRunning:
    case BackfillState::kComplete:
      break;
  }
  return "";
}

std::string removed_backfill_advice(const history::BackfillRecord& backfill, const migration::CommandFlags& flags) {
  const std::string& id = backfill.step.id.value;
  return "Its file is not in this directory. If it was removed on purpose, cancel it: " +
         migration::suggest(migration::suggested::kBackfillCancel, flags, {id, "--reason", "..."}) +
         (backfill.background ? "\nTo finish it without its file, run: " +
                                    migration::suggest(migration::suggested::kBackfillRun, flags, {id})
                              : "\nTo finish it, migrate from a release that has the file");
}

activity::Backfill to_activity(const history::BackfillRecord& backfill) {
  activity::Backfill out{.id = backfill.step.id.value,
                         .name = backfill.name.empty() ? "" : backfill.step.id.value + "_" + backfill.name,
                         .table = backfill.table};
  out.background = backfill.background;
  out.percent = backfill.percent();
  out.remaining = backfill.time_left();
  if (!backfill.key.empty()) {
    out.rows = backfill.done;
    out.rows_per_second = static_cast<double>(backfill.rate);
  }
  switch (backfill.state()) {
    case BackfillState::kQueued:
      break;
    case BackfillState::kRunning:
    case BackfillState::kThrottled:
      out.state = activity::State::kRunning;
      out.throttle = backfill.throttle.by;
      out.throttle_value = backfill.throttle.value;
      out.throttle_limit = backfill.throttle.limit;
      out.unreadable = backfill.throttle.unreadable;
      break;
    case BackfillState::kPaused:
    case BackfillState::kCancelled:
      out.state = backfill.state() == BackfillState::kPaused ? activity::State::kPaused : activity::State::kCancelled;
      out.actor = backfill.changed_by;
      out.reason = backfill.reason;
      break;
    case BackfillState::kFailed:
      out.state = activity::State::kFailed;
      out.reason = backfill.error;
      break;
    case BackfillState::kComplete:
      out.state = activity::State::kDone;
      break;
  }
  return out;
}

}  // namespace syzygy::workflow
