#include "applier/progress.h"

#include <memory>
#include <optional>
#include <utility>

#include "applier/guarded_target.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kShownBytesMax = 160;  // of a statement, in messages
constexpr Duration kWorkingEvery{2'000};     // between two progress reports
constexpr Duration kBehindMax{1'000};        // before a blocked session is reported

// The observed state of a running statement.
class Seen {
 public:
  void take(const StatementStatus& seen) {
    if (seen.done && seen_.done && *seen.done < *seen_.done) from_.reset();  // the next table, or the next index
    seen_ = seen;
    if (seen.done && !from_) from_ = {Steady::now(), *seen.done};
  }
  [[nodiscard]] std::string words() const {
    std::string words;
    const auto add = [&](const std::string& more) { words += (words.empty() ? "" : "; ") + more; };
    if (seen_.done) {
      add(std::to_string(static_cast<int>(*seen_.done * 100)) + " % done" + left() + " (" + seen_.phase + ")");
    } else if (!seen_.phase.empty()) {
      add(seen_.phase);
    }
    if (seen_.ahead) add("blocked by " + seen_.ahead->session);
    if (seen_.first_behind) {
      add((seen_.behind == 1 ? "blocking 1 session" : "blocking " + std::to_string(seen_.behind) + " sessions") +
          " for " + in_words(seen_.behind_for) + ": " + seen_.first_behind->session +
          (seen_.behind == 1 ? "" : " and others"));
    }
    return words;
  }
  [[nodiscard]] const StatementStatus& last() const { return seen_; }

 private:
  // Uses the rate since progress was first seen, because earlier lock waits would distort it.
  [[nodiscard]] std::string left() const {
    constexpr double kEnough = 0.01;
    if (!from_ || *seen_.done - from_->second < kEnough || *seen_.done >= 1) return "";
    const double pace = static_cast<double>(since(from_->first).count()) / (*seen_.done - from_->second);
    return ", about " + in_words(Duration{static_cast<Duration::rep>(pace * (1 - *seen_.done))}) + " left";
  }

  StatementStatus seen_;
  std::optional<std::pair<Steady::time_point, double>> from_;
};

}  // namespace

void tell(const OnProgress& progress, const Progress& said) {
  if (progress) progress(said);
}

void report(const OnProgress& progress, Progress::Kind kind, std::string text) {
  tell(progress, {.kind = kind, .text = std::move(text), .blocker = std::nullopt});
}

std::string one_shown_line(std::string_view statement) {
  std::string line;
  for (const char c : statement) {
    const bool space = c == ' ' || c == '\n' || c == '\t' || c == '\r' || c == '\f' || c == '\v';
    if (space && (line.empty() || line.back() == ' ')) continue;
    line += space ? ' ' : c;
  }
  if (line.size() <= kShownBytesMax) return line;
  std::size_t cut = kShownBytesMax;
  while (cut > 0 && (static_cast<unsigned char>(line[cut]) & 0xC0u) == 0x80u) --cut;  // never inside a character
  return line.substr(0, cut) + "…";
}

std::string in_words(Duration time) {
  const auto seconds = (time.count() + 500) / 1'000;
  if (time.count() < 1'000) return std::to_string(time.count()) + " ms";
  if (seconds < 60) return std::to_string(seconds) + " s";
  if (seconds >= 5'400) return std::to_string((seconds + 1'800) / 3'600) + " h";
  return std::to_string(seconds / 60) + " min" + (seconds % 60 == 0 ? "" : " " + std::to_string(seconds % 60) + " s");
}

RunOptions GuardedTarget::run_options(const Context& context, std::string what, YieldPolicy gives_way, int attempt) {
  struct State {
    std::string what;
    Seen seen = {};
    Steady::time_point reported_at = Steady::now();
    bool said = false;  // a blocked session has been reported
  };
  const auto state = std::make_shared<State>(State{std::move(what)});
  const OnProgress& progress = context.progress;
  const PlannedStep& step = context.step;
  const bool repeatable = gives_way == YieldPolicy::kToBlockedSessions;
  const bool yields = repeatable && options_.yield_after.count() > 0;

  RunOptions waits;
  waits.stop = context.stop;
  if (gives_way == YieldPolicy::kWhileWaiting) waits.look_within = options_.lock_timeout;
  if (repeatable) waits.look_within = options_.yield_after;
  if (attempt > 0) {
    waits.on_statement = [state, &step, &progress, attempt](std::size_t index) {
      *state = {one_shown_line(step.statements[index].text)};
      tell(progress, {.kind = Progress::Kind::kStatement,
                      .text = state->what,
                      .index = static_cast<int>(index) + 1,
                      .total = static_cast<int>(step.statements.size()),
                      .attempt = attempt,
                      .blocker = std::nullopt});
    };
  }
  waits.on_notice = [&progress](const std::string& words) { report(progress, Progress::Kind::kNotice, words); };
  waits.on_warning = [this, &progress](const std::string& words) { warn_once(progress, words); };
  waits.on_seen = [this, state, gives_way, repeatable, yields, &progress](const StatementStatus& seen) {
    if (!seen.unavailable.empty()) {
      if (!std::exchange(unwatched_told_, true)) {
        report(progress, Progress::Kind::kWarning,
               std::string("cannot observe the running statement from a second connection, so ") +
                   (options_.yield_after.count() > 0 ? "--yield-after has no effect and " : "") +
                   "a silent connection may go unnoticed: " + seen.unavailable);
      }
      return false;
    }
    state->seen.take(seen);
    const std::string words = state->seen.words();
    if (seen.behind_for >= kBehindMax && !std::exchange(state->said, true)) {
      tell(progress, {.kind = Progress::Kind::kWaiting,
                      .text = words + ": " + state->what +
                              (repeatable && !yields ? " (--yield-after would cancel and retry it)" : ""),
                      .blocker = seen.ahead});
    } else if (!words.empty() && since(state->reported_at) >= kWorkingEvery) {
      state->reported_at = Steady::now();
      tell(progress, {.kind = Progress::Kind::kWorking, .text = words + ": " + state->what, .blocker = seen.ahead});
    }
    if (gives_way == YieldPolicy::kWhileWaiting) return seen.ahead && seen.behind_for >= options_.lock_timeout;
    return yields && seen.behind_for >= options_.yield_after;
  };
  waits.on_waiting = [this, state, &progress](Duration waited, bool answers) {
    if (!answers) {
      return report(
          progress, Progress::Kind::kWaiting,
          describe() + " has not answered for " + in_words(waited) +
              " and accepts no new connections (it may be frozen, overloaded or unreachable); still waiting for: " +
              state->what);
    }
    const std::string words = state->seen.words();
    tell(progress,
         {.kind = Progress::Kind::kWaiting,
          .text = "still running after " + in_words(waited) + ": " + state->what + (words.empty() ? "" : "; " + words),
          .blocker = state->seen.last().ahead});
  };
  return waits;
}

void GuardedTarget::warn_once(const OnProgress& progress, const std::string& warning) {
  if (step_.warnings.insert(warning).second) report(progress, Progress::Kind::kWarning, warning);
}

}  // namespace syzygy::migration
