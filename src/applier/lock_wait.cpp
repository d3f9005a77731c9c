// lock_wait.cpp - waiting for locks: beside the queue where it can be seen who is in the way, else in it, for a moment.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "applier/guarded_target.h"

namespace syzygy::migration {
namespace {

constexpr Duration kAskAgainMin{10};  // after a lock that was asked for in passing
constexpr Duration kAskAgainMax{250};

constexpr Duration kBriefMax{1'000};  // of waiting that nobody needs to hear of
constexpr Duration kTellEveryMost{60'000};

constexpr Duration kWorkingEvery{2'000};  // between two reports of how far a statement is
constexpr Duration kBehindMax{1'000};     // before it is said aloud that somebody waits behind it

// What is known of a statement that runs, beside its time.
class Seen {
 public:
  void take(const Beside& seen) {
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
    if (seen_.ahead) add("it waits for " + seen_.ahead->session);
    if (seen_.first_behind) {
      add((seen_.behind == 1 ? "1 session waits" : std::to_string(seen_.behind) + " sessions wait") +
          " behind it, for " + in_words(seen_.behind_for) + ": " + seen_.first_behind->session +
          (seen_.behind == 1 ? "" : " and others"));
    }
    return words;
  }
  [[nodiscard]] const Beside& last() const { return seen_; }

 private:
  // By the pace since it was seen first: what it waited for before that tells nothing.
  [[nodiscard]] std::string left() const {
    constexpr double kEnough = 0.01;
    if (!from_ || *seen_.done - from_->second < kEnough || *seen_.done >= 1) return "";
    const double pace = static_cast<double>(since(from_->first).count()) / (*seen_.done - from_->second);
    return ", about " + in_words(Duration{static_cast<Duration::rep>(pace * (1 - *seen_.done))}) + " left";
  }

  Beside seen_;
  std::optional<std::pair<Steady::time_point, double>> from_;
};

}  // namespace

std::string in_words(Duration time) {
  const auto seconds = (time.count() + 500) / 1'000;
  if (time.count() < 1'000) return std::to_string(time.count()) + " ms";
  if (seconds < 60) return std::to_string(seconds) + " s";
  if (seconds >= 5'400) return std::to_string((seconds + 1'800) / 3'600) + " h";
  return std::to_string(seconds / 60) + " min" + (seconds % 60 == 0 ? "" : " " + std::to_string(seconds % 60) + " s");
}

GuardedTarget::Waiting::Waiting(const TargetOptions& options, std::vector<TableLock> wanted)
    : locks(std::move(wanted)),
      approach(std::max(options.lock_timeout, Duration{1})),
      wait(options.lock_timeout),
      limit(options.lock_timeout),
      in_queue(options.retry_delay_min, options.retry_delay_max),
      in_passing(kAskAgainMin, kAskAgainMax) {
  if (options.lock_timeout.count() == 0) locks.clear();  // whoever waits for ever wants to stand in the queue
}

std::vector<TableLock> GuardedTarget::locks_of(const PlannedStep& step, std::size_t from, std::size_t end) {
  std::vector<TableLock> all;
  for (std::size_t i = from; i < std::min(end, step.meanings.size()); ++i) {
    const auto elsewhere = [](const Action& action) {
      return action.kind == ActionKind::kSession && action.note == "search_path";
    };
    // From here on a name may be another table's than the one that would be looked at.
    if (std::ranges::any_of(step.meanings[i].actions, elsewhere)) return {};
    for (TableLock& lock : table_locks(step.meanings[i])) {
      if (std::ranges::find(all, lock) == all.end()) all.push_back(std::move(lock));
    }
  }
  return all;
}

Duration GuardedTarget::pause_between_lines(const Waiting& waiting) const {
  return std::min(std::max(waiting.endured, options_.tell_after), kTellEveryMost);
}

std::string GuardedTarget::time_left(const Waiting& waiting) const {
  if (options_.lock_patience.count() == 0) return "";
  return "; giving up in " + in_words(std::max(Duration{0}, options_.lock_patience - waiting.endured)) +
         " (--lock-patience)";
}

bool GuardedTarget::out_of_patience(const Waiting& waiting) const {
  return options_.lock_patience.count() > 0 && waiting.endured >= options_.lock_patience;
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::wait_until_free(Waiting& waiting, const PlannedStep& step,
                                                                           std::size_t statement,
                                                                           const OnProgress& progress,
                                                                           const std::stop_token& stop) {
  if (waiting.locks.empty()) return {};
  while (statement + 1 < step.meanings.size() && table_locks(step.meanings[statement]).empty()) ++statement;
  const auto refused = [&](SqlError error) { return std::unexpected(Refused{std::move(error), statement, ""}); };
  // What cannot be seen is asked for as it comes.
  const auto unseen = [&](const SqlError& error) -> std::expected<void, Refused> {
    if (error.kind == SqlError::Kind::kLost) return refused(error);
    waiting.locks.clear();
    waiting.wait = options_.lock_timeout;
    return {};
  };
  // A session that dies while it looks takes nothing with it.
  const auto look = [&](const auto& call) {
    auto seen = call();
    if (!seen && seen.error().kind == SqlError::Kind::kLost && waiting.reconnects && db_->connect()) seen = call();
    return seen;
  };
  const auto found = look([&] { return db_->find_locks(waiting.locks); });  // anew each time: partitions come and go
  if (!found) return unseen(found.error());
  const Duration endured = waiting.endured;
  const auto began = Steady::now();
  int ended_autovacuum = 0;
  for (;;) {
    if (stop.stop_requested()) return refused({SqlError::Kind::kCancelled, "stopped", "", 0});
    const auto holders = look([&] { return db_->holders(*found); });
    if (!holders) return unseen(holders.error());
    std::vector<std::string> transactions;
    transactions.reserve(holders->size());
    for (const LockHolder& holder : *holders) transactions.push_back(holder.transaction);
    const auto wait = waiting.approach.look(since(waiting.began), transactions);
    waiting.endured = endured + since(began);
    if (wait) {
      waiting.wait = *wait;
      return {};
    }
    const LockHolder& first = holders->front();
    if (out_of_patience(waiting)) {
      return refused({SqlError::Kind::kLockTimeout,
                      "no lock on " + first.table + " within " + in_words(waiting.endured) +
                          " (--lock-patience): " + first.blocker.session + " holds one",
                      "55P03", 0});
    }
    if (waiting.approach.in_vain()) {
      if (first.gives_way && ended_autovacuum != first.blocker.pid) {
        ended_autovacuum = first.blocker.pid;
        db_->end_autovacuum(ended_autovacuum);
      }
      if (waiting.told != first.transaction || waiting.endured >= waiting.tell_at) {
        waiting.told = first.transaction;
        waiting.tell_at = waiting.endured + pause_between_lines(waiting);
        const std::size_t others = holders->size() - 1;
        tell(progress,
             {.kind = Progress::Kind::kBlocked,
              .text = "waiting until " + first.table +
                      " can be locked, and nobody waits behind this: " + first.blocker.session + " holds a lock" +
                      (others == 0 ? "" : ", and " + std::to_string(others) + " more do") + time_left(waiting),
              .blocker = first.blocker,
              .waited = waiting.endured});
      }
    }
    if (!pause(waiting.approach.pause(), stop)) return refused({SqlError::Kind::kCancelled, "stopped", "", 0});
  }
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::limit_wait(Waiting& waiting, const PlannedStep& step,
                                                                      std::size_t index, Duration worked) {
  if (waiting.locks.empty() || waiting.own_limit || index >= step.meanings.size()) return {};
  const Meaning& meaning = step.meanings[index];
  waiting.own_limit = std::ranges::any_of(meaning.actions, [](const Action& action) {
    return action.kind == ActionKind::kSession && action.note == "lock_timeout";
  });
  // To begin anew costs more than to wait, once there is work in the transaction.
  const bool in_passing = holds_others_up(table_locks(meaning)) && worked < options_.lock_timeout;
  const Duration limit = in_passing ? waiting.wait : options_.lock_timeout;
  if (limit == waiting.limit) return {};
  if (auto set = db_->limit_lock_wait(limit); !set) {
    return std::unexpected(Refused{std::move(set.error()), std::nullopt, "the lock timeout"});
  }
  waiting.limit = limit;
  return {};
}

// Best effort: by now the holder may be another one, or none.
std::optional<Blocker> GuardedTarget::holder(const Refused& refused, const PlannedStep& step) {
  if (refused.statement && *refused.statement >= step.meanings.size()) return std::nullopt;
  auto held = refused.statement                                ? db_->holder_of(step.meanings[*refused.statement])
              : refused.error.kind == SqlError::Kind::kRefused ? db_->step_lock_holder()
                                                               : db_->writer();
  return held ? *held : std::nullopt;
}

bool GuardedTarget::may_come_again(const Refused& refused) {
  return refused.error.kind == SqlError::Kind::kLockTimeout || refused.error.kind == SqlError::Kind::kGaveWay;
}

void GuardedTarget::end_of_patience(Refused& refused, const PlannedStep& step, const Waiting& waiting) {
  const std::string tried = std::to_string(waiting.attempts) +
                            (waiting.attempts == 1 ? " attempt in " : " attempts in ") + in_words(waiting.endured) +
                            ", which is all that --lock-patience allows";
  if (refused.error.kind == SqlError::Kind::kGaveWay) {
    refused.error.words =
        "stopped each time for sessions that waited behind it for longer than --yield-after, " +
        in_words(options_.yield_after) + " (" + tried +
        "): it needs its locks for longer. Run it when nobody is there, or with a longer --yield-after";
    return;
  }
  if (waiting.attempts == 0) return;  // it never asked, and says why
  const std::optional<Blocker> by = holder(refused, step);
  refused.error.words += " (" + tried + "; the lock is held by " + (by ? by->session : "another session") + ")";
}

void GuardedTarget::look_beside(Driver::RunOptions& waits, const std::string& what, GivesWay gives_way,
                                const OnProgress& progress) {
  struct State {
    Seen seen;
    Steady::time_point told = Steady::now();
    bool said = false;  // that somebody waits
  };
  const auto state = std::make_shared<State>();
  if (gives_way == GivesWay::kWhileItWaits) waits.look_within = options_.lock_timeout;
  if (gives_way == GivesWay::kToThoseBehind) waits.look_within = options_.yield_after;
  waits.on_seen = [this, state, what, gives_way, &progress](const Beside& seen) {
    const bool repeatable = gives_way == GivesWay::kToThoseBehind;
    state->seen.take(seen);
    const std::string words = state->seen.words();
    const bool yields = repeatable && options_.yield_after.count() > 0;
    if (seen.behind_for >= kBehindMax && !std::exchange(state->said, true)) {
      tell(progress, {.kind = Progress::Kind::kWaiting,
                      .text = words + ": " + what +
                              (repeatable && !yields ? " (with --yield-after it would give way, and come again)" : ""),
                      .blocker = seen.ahead});
    } else if (!words.empty() && since(state->told) >= kWorkingEvery) {
      state->told = Steady::now();
      tell(progress, {.kind = Progress::Kind::kWorking, .text = words + ": " + what, .blocker = seen.ahead});
    }
    if (gives_way == GivesWay::kWhileItWaits) return seen.ahead && seen.behind_for >= options_.lock_timeout;
    return yields && seen.behind_for >= options_.yield_after;
  };
  waits.on_waiting = [state, what, &progress, plain = waits.on_waiting](Duration waited, bool answers) {
    const std::string words = state->seen.words();
    if (!answers || words.empty()) return plain(waited, answers);
    tell(progress, {.kind = Progress::Kind::kWaiting,
                    .text = "still running, for " + in_words(waited) + ": " + what + "; " + words,
                    .blocker = state->seen.last().ahead});
  };
}

bool GuardedTarget::wait_for_lock(const Refused& refused, const PlannedStep& step, Waiting& waiting,
                                  const OnProgress& progress, const std::stop_token& stop) {
  const bool gave_way = refused.error.kind == SqlError::Kind::kGaveWay;
  const bool briefly = waiting.limit.count() > 0 && waiting.limit < options_.lock_timeout;
  const bool in_passing = !gave_way && (briefly || !db_->locks_queue());
  ++waiting.attempts;
  if (refused.error.kind == SqlError::Kind::kLockTimeout) waiting.endured += waiting.limit;
  if (gave_way) waiting.endured += options_.yield_after;
  if (out_of_patience(waiting)) return false;
  if (in_passing) waiting.approach.refused();
  const Duration delay = (in_passing ? waiting.in_passing : waiting.in_queue).next();
  const bool worth_a_line = !briefly || waiting.endured >= kBriefMax;
  if (!in_passing || (worth_a_line && waiting.endured >= waiting.tell_at)) {
    waiting.tell_at = waiting.endured + pause_between_lines(waiting);
    const std::optional<Blocker> by = progress && !gave_way ? holder(refused, step) : std::nullopt;
    const std::string what =
        refused.statement ? one_shown_line(step.statements[*refused.statement].text) : refused.what;
    std::string why = "a lock was not given within " + std::to_string(waiting.limit.count()) + " ms";
    if (refused.error.state == "40P01") why = "a deadlock with another session was broken here";
    if (gave_way) why = "gave way to those who waited behind it";
    tell(progress, {.kind = gave_way ? Progress::Kind::kGaveWay : Progress::Kind::kLockTimeout,
                    .text = why + (by ? ", " + by->session + " holds one" : "") + ": " + what + "; attempt " +
                            std::to_string(waiting.attempts + 1) + " in " + std::to_string(delay.count()) + " ms" +
                            time_left(waiting),
                    .attempt = waiting.attempts,
                    .blocker = by,
                    .retry_in = delay,
                    .waited = waiting.endured});
  }
  waiting.endured += delay;
  return pause(delay, stop);
}

}  // namespace syzygy::migration
