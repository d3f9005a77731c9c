#include "applier/execution/reporter.h"

#include <memory>
#include <utility>

#include "applier/progress.h"
#include "base/join.h"

namespace syzygy::applier {
namespace {

constexpr Duration kWorkingEvery{2'000};  // between two progress reports
constexpr Duration kBehindMax{1'000};     // before a blocked session is reported

// The observed state of a running statement.
class ObservedStatus {
 public:
  void update(const db::StatementStatus& seen) {
    if (seen.done && seen_.done && *seen.done < *seen_.done) from_.reset();  // the next table, or the next index
    seen_ = seen;
    if (seen.done && !from_) from_ = {db::Steady::now(), *seen.done};
  }
  [[nodiscard]] std::string description() const {
    std::string text;
    const auto add = [&](const std::string& more) { append_item(text, "; ", more); };
    if (seen_.done) {
      const auto left = time_left();
      add(percent() + " % done" + (left ? ", about " + readable_duration(*left) + " left" : "") + " (" + seen_.phase +
          ")");
    } else if (!seen_.phase.empty()) {
      add(seen_.phase);
    }
    if (seen_.ahead) add("blocked by " + seen_.ahead->session);
    if (seen_.first_behind) {
      add((seen_.behind == 1 ? "blocking 1 session" : "blocking " + std::to_string(seen_.behind) + " sessions") +
          " for " + readable_duration(seen_.behind_for) + ": " + seen_.first_behind->session +
          (seen_.behind == 1 ? "" : " and others"));
    }
    return text;
  }
  [[nodiscard]] CodedMessage coded(const std::string& statement, std::optional<Duration> elapsed = std::nullopt) const {
    const auto left = time_left();
    return CodedMessage{"STATEMENT_RUNNING",
                        {{"statement", statement},
                         {"elapsed", elapsed ? in_milliseconds(*elapsed) : ""},
                         {"percent", percent()},
                         {"remaining", left ? in_milliseconds(*left) : ""},
                         {"phase", seen_.phase},
                         {"session", seen_.ahead ? seen_.ahead->session : ""},
                         {"sessions", std::to_string(seen_.behind)},
                         {"waited", in_milliseconds(seen_.behind_for)},
                         {"blocked_session", seen_.first_behind ? seen_.first_behind->session : ""}}};
  }
  [[nodiscard]] const db::StatementStatus& last() const { return seen_; }

 private:
  [[nodiscard]] std::string percent() const {
    return seen_.done ? std::to_string(static_cast<int>(*seen_.done * 100)) : "";
  }

  // Uses the rate since progress was first seen, because earlier lock waits would distort it.
  [[nodiscard]] std::optional<Duration> time_left() const {
    constexpr double kEnough = 0.01;
    if (!from_ || !seen_.done || *seen_.done - from_->second < kEnough || *seen_.done >= 1) return std::nullopt;
    const double pace = static_cast<double>(db::since(from_->first).count()) / (*seen_.done - from_->second);
    return Duration{static_cast<Duration::rep>(pace * (1 - *seen_.done))};
  }

  db::StatementStatus seen_;
  std::optional<std::pair<db::Steady::time_point, double>> from_;
};

// What the callbacks of one RunOptions share.
class StatementMonitor {
 public:
  StatementMonitor(TargetSession& session, const OnProgress& progress, std::string what, YieldPolicy yield)
      : db_(session.db()), options_(session.options()), progress_(progress), yield_(yield), current_{std::move(what)} {}

  void start(const migration::PlannedStep& step, std::size_t index, int attempt) {
    current_ = {statement_excerpt(step.statements[index].text)};
    report(progress_, {.kind = Progress::Kind::kStatement,
                       .text = current_.what,
                       .coded = CodedMessage{"STATEMENT_STARTED", {{"statement", current_.what}}},
                       .index = static_cast<int>(index) + 1,
                       .total = static_cast<int>(step.statements.size()),
                       .attempt = attempt,
                       .blocker = std::nullopt});
  }

  void update(const db::StatementStatus& status) {
    current_.status.update(status);
    const std::string text = current_.status.description();
    if (status.behind_for >= kBehindMax && !std::exchange(current_.blocking_reported, true)) {
      const bool could_yield = yield_ == YieldPolicy::kToBlockedSessions && !yields_after_time();
      report(progress_,
             {.kind = Progress::Kind::kWaiting,
              .text = text + ": " + current_.what + (could_yield ? " (--yield-after would cancel and retry it)" : ""),
              .coded = current_.status.coded(current_.what),
              .blocker = status.ahead});
    } else if (!text.empty() && db::since(current_.reported_at) >= kWorkingEvery) {
      current_.reported_at = db::Steady::now();
      report(progress_, {.kind = Progress::Kind::kWorking,
                         .text = text + ": " + current_.what,
                         .coded = current_.status.coded(current_.what),
                         .blocker = status.ahead});
    }
  }

  [[nodiscard]] bool must_yield(const db::StatementStatus& status) const {
    if (yield_ == YieldPolicy::kWhileWaiting) return status.ahead && status.behind_for >= options_.lock_timeout;
    return yields_after_time() && status.behind_for >= options_.yield_after;
  }

  void report_waiting(Duration waited, bool answers) const {
    if (!answers) {
      return report(
          progress_, Progress::Kind::kWaiting,
          db_.describe() + " has not answered for " + readable_duration(waited) +
              " and accepts no new connections (it may be frozen, overloaded or unreachable); still waiting for: " +
              current_.what,
          CodedMessage{"DATABASE_SILENT", {{"database", db_.describe()}, {"waited", in_milliseconds(waited)}}});
    }
    const std::string text = current_.status.description();
    report(progress_, {.kind = Progress::Kind::kWaiting,
                       .text = "still running after " + readable_duration(waited) + ": " + current_.what +
                               (text.empty() ? "" : "; " + text),
                       .coded = current_.status.coded(current_.what, waited),
                       .blocker = current_.status.last().ahead});
  }

 private:
  struct Current {
    std::string what;
    ObservedStatus status = {};
    db::Steady::time_point reported_at = db::Steady::now();
    bool blocking_reported = false;
  };

  [[nodiscard]] bool yields_after_time() const {
    return yield_ == YieldPolicy::kToBlockedSessions && options_.yield_after.count() > 0;
  }

  const db::Driver& db_;
  const db::TargetOptions& options_;
  const OnProgress& progress_;
  const YieldPolicy yield_;
  Current current_;
};

}  // namespace

db::RunOptions StepReporter::run_options(const StepContext& context, std::string what, YieldPolicy yield, int attempt) {
  const OnProgress& progress = context.progress;
  const auto monitor = std::make_shared<StatementMonitor>(session_, progress, std::move(what), yield);
  db::RunOptions waits;
  waits.stop = context.stop;
  if (yield == YieldPolicy::kWhileWaiting) waits.observe_within = session_.options().lock_timeout;
  if (yield == YieldPolicy::kToBlockedSessions) waits.observe_within = session_.options().yield_after;
  // A retry is observed before its lock timeout ends it, to learn whether it waits for autovacuum.
  if (attempt > 1 && waits.observe_within.count() == 0) waits.observe_within = session_.options().lock_timeout;
  if (attempt > 0) {
    waits.on_statement = [monitor, &step = context.step, attempt](std::size_t index) {
      monitor->start(step, index, attempt);
    };
  }
  waits.on_notice = [&progress](const std::string& text) { report(progress, Progress::Kind::kNotice, text); };
  waits.on_warning = [this, &progress](const std::string& text) { warn_once(progress, text); };
  waits.on_status = [this, monitor, &progress](const db::StatementStatus& status) {
    if (!status.unavailable.empty()) {
      warn_unobserved(progress, status.unavailable);
      return false;
    }
    monitor->update(status);
    return monitor->must_yield(status);
  };
  waits.on_waiting = [monitor](Duration waited, bool answers) { monitor->report_waiting(waited, answers); };
  return waits;
}

void StepReporter::warn_once(const OnProgress& progress, const std::string& warning) {
  if (warnings_.insert(warning).second) report(progress, Progress::Kind::kWarning, warning);
}

void StepReporter::warn_unobserved(const OnProgress& progress, const std::string& why) {
  if (std::exchange(unobserved_reported_, true)) return;
  report(progress, Progress::Kind::kWarning,
         std::string("cannot observe the running statement from a second connection, so ") +
             (session_.options().yield_after.count() > 0 ? "--yield-after has no effect and " : "") +
             "a silent connection may go unnoticed: " + why);
}

}  // namespace syzygy::applier
