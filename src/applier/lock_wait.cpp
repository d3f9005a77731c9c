// lock_wait.cpp - waits for locks: outside the lock queue if the holders are visible, otherwise briefly in it.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "applier/guarded_target.h"
#include "applier/statements.h"

namespace syzygy::migration {
namespace {

constexpr Duration kAskAgainMin{10};  // after a brief attempt
constexpr Duration kAskAgainMax{250};

constexpr Duration kBriefMax{1'000};  // shorter waits are not reported

}  // namespace

GuardedTarget::Waiting::Waiting(const TargetOptions& options, LockRequest locks)
    : request(std::move(locks)),
      approach(std::max(options.lock_timeout, Duration{1})),
      wait(options.lock_timeout),
      limit(options.lock_timeout),
      in_queue(options.retry_delay_min, options.retry_delay_max),
      in_passing(kAskAgainMin, kAskAgainMax) {
  if (options.lock_timeout.count() == 0) request = {};  // without a timeout, wait in the queue
}

Duration GuardedTarget::pause_between_lines(const Waiting& waiting) const {
  return std::min(std::max(waiting.endured, options_.tell_after), kTellEveryMost);
}

std::string GuardedTarget::time_left(const Waiting& waiting) const {
  if (options_.lock_patience.count() == 0) return "";
  return "; giving up in " + in_words(std::max(Duration{0}, options_.lock_patience - waiting.endured)) +
         " (--lock-patience)";
}

bool GuardedTarget::lock_wait_exhausted(const Waiting& waiting) const {
  return options_.lock_patience.count() > 0 && waiting.endured >= options_.lock_patience;
}

std::expected<void, GuardedTarget::Refused> GuardedTarget::wait_until_free(const Context& context, Waiting& waiting) {
  const OnProgress& progress = context.progress;
  const std::stop_token& stop = context.stop;
  TableLocking* locking = db_->table_locking();
  waiting.attempt = {.limit = options_.lock_timeout};
  if (locking == nullptr || waiting.request.wanted.empty()) return {};
  const auto refused = [&](SqlError error) {
    return std::unexpected(Refused{std::move(error), waiting.request.wanted.front().statement, ""});
  };
  const Duration endured = waiting.endured;
  const auto began = Steady::now();
  int ended_autovacuum = 0;
  for (;;) {
    if (stop.stop_requested()) return refused({SqlError::Kind::kCancelled, "stopped", "", 0});
    auto survey = locking->survey(waiting.request);
    // A session that is lost here held nothing.
    if (!survey && survey.error().kind == SqlError::Kind::kLost && waiting.reconnects && db_->connect()) {
      survey = locking->survey(waiting.request);
    }
    if (!survey) {
      if (survey.error().kind == SqlError::Kind::kLost) return refused(survey.error());
      warn_once(progress,
                "cannot check who holds locks, so queries may wait for up to --lock-timeout behind this migration: " +
                    survey.error().words);
      waiting.request = {};
      waiting.found.clear();
      waiting.wait = options_.lock_timeout;
      return {};
    }
    waiting.found = std::move(survey->found);
    std::vector<LockHolder>& holders = survey->holders;
    for (LockHolder& holder : replicas_.holders(waiting.found, progress)) holders.push_back(std::move(holder));
    std::vector<std::string> transactions;
    transactions.reserve(holders.size());
    for (const LockHolder& holder : holders) transactions.push_back(holder.transaction);
    const auto wait = waiting.approach.look(since(waiting.began), transactions);
    waiting.endured = endured + since(began);
    if (wait) {
      waiting.wait = waiting.costly ? options_.lock_timeout : *wait;
      return {};
    }
    const LockHolder& first = holders.front();
    if (lock_wait_exhausted(waiting)) {
      return refused({SqlError::Kind::kLockTimeout,
                      "timed out after " + in_words(waiting.endured) + " (--lock-patience) waiting for a lock on " +
                          first.table + ", held by " + first.blocker.session,
                      "55P03", 0});
    }
    if (waiting.approach.in_vain()) {
      if (first.gives_way && ended_autovacuum != first.blocker.pid) {
        ended_autovacuum = first.blocker.pid;
        locking->end_autovacuum(ended_autovacuum);
      }
      if (waiting.last_reported != first.transaction || waiting.endured >= waiting.tell_at) {
        waiting.last_reported = first.transaction;
        waiting.tell_at = waiting.endured + pause_between_lines(waiting);
        const std::size_t others = holders.size() - 1;
        tell(progress, {.kind = Progress::Kind::kBlocked,
                        .text = "waiting for a lock on " + first.table + ", held by " + first.blocker.session +
                                (others == 0 ? "" : " and " + std::to_string(others) + " more") +
                                "; no queries are blocked" + time_left(waiting),
                        .blocker = first.blocker,
                        .waited = waiting.endured});
      }
    }
    if (!pause(waiting.approach.pause(), stop)) return refused({SqlError::Kind::kCancelled, "stopped", "", 0});
  }
}

std::span<const FoundLock> GuardedTarget::Waiting::found_for(std::size_t wanted) const {
  return std::ranges::equal_range(found, wanted, {}, &FoundLock::wanted);
}

std::vector<std::size_t> GuardedTarget::Waiting::strong_locks_of(std::size_t statement) const {
  std::vector<std::size_t> strong;
  for (const auto& one : std::ranges::equal_range(request.wanted, statement, {}, &LockRequest::Wanted::statement)) {
    const auto wanted = static_cast<std::size_t>(&one - request.wanted.data());
    if (holds_others_up(one.lock.mode) && !found_for(wanted).empty()) strong.push_back(wanted);
  }
  return strong;
}

// Each lock is taken just before the statement that needs it. One that was refused in an earlier attempt is taken first
// instead, because the application evidently uses the tables in another order.
Sql<void> GuardedTarget::take_locks(Waiting& waiting, const PlannedStep& step, std::size_t index) {
  if (waiting.found.empty()) return {};
  TableLocking& locking = *db_->table_locking();
  Waiting::Attempt& attempt = waiting.attempt;
  attempt.own_limit = attempt.own_limit || sets_lock_timeout(step, index);
  const std::vector<std::size_t> strong = waiting.strong_locks_of(index);

  std::vector<std::size_t> order = strong.empty() || attempt.holds_locks ? std::vector<std::size_t>{} : waiting.refused;
  std::ranges::copy_if(strong, std::back_inserter(order), [&](std::size_t wanted) {
    return std::ranges::find(waiting.refused, wanted) == waiting.refused.end();
  });
  for (const std::size_t wanted : order) {
    std::vector<FoundLock> tables;
    std::ranges::copy_if(waiting.found_for(wanted), std::back_inserter(tables), &FoundLock::certain);
    const LockBudget budget{attempt.own_limit ? Duration{0} : waiting.wait, options_.lock_timeout, attempt.holds_locks};
    const Origin origin{Origin::Part::kMigration, waiting.request.wanted[wanted].statement, wanted};
    if (auto done = locking.acquire(tables, budget, origin); !done) return done;
    attempt.holds_locks = attempt.holds_locks || !tables.empty();
  }
  attempt.holds_locks = attempt.holds_locks || !strong.empty();
  if (attempt.own_limit) return {};

  // The server times each wait separately, so the locks that are left to the statement share the budget.
  std::ptrdiff_t left = 0;
  for (const std::size_t wanted : strong)
    left += std::ranges::count(waiting.found_for(wanted), false, &FoundLock::certain);
  const Duration limit =
      strong.empty() ? options_.lock_timeout
                     : std::max(Duration{1}, Duration{waiting.wait.count() / std::max<std::ptrdiff_t>(left, 1)});
  return std::exchange(attempt.limit, limit) == limit ? Sql<void>{} : locking.limit_lock_wait(limit);
}

// Best effort: by now the holder may be another one, or none.
std::optional<Blocker> GuardedTarget::holder(const Refused& refused, const PlannedStep& step) {
  if (refused.statement && *refused.statement >= step.analyses.size()) return std::nullopt;
  if (refused.statement && db_->table_locking() == nullptr) return std::nullopt;
  auto held = refused.statement ? db_->table_locking()->holder_of(step.analyses[*refused.statement])
              : refused.error.kind == SqlError::Kind::kRefused ? db_->step_lock_holder()
                                                               : db_->writer();
  return held ? *held : std::nullopt;
}

bool GuardedTarget::retries(const Context& context, Refused& refused, Waiting& waiting, Duration took) {
  if (refused.error.kind != SqlError::Kind::kLockTimeout && refused.error.kind != SqlError::Kind::kYielded)
    return false;
  if (refused.error.origin && !waiting.found.empty()) {
    const Origin& origin = *refused.error.origin;
    if (origin.lock) {
      std::erase(waiting.refused, *origin.lock);
      waiting.refused.insert(waiting.refused.begin(), *origin.lock);
    }
    const bool strong = refused.statement && !waiting.strong_locks_of(*refused.statement).empty();
    waiting.costly = waiting.costly || took >= options_.lock_timeout + waiting.wait + db_->latency() * 2;
    waiting.limit = strong && !waiting.costly ? waiting.wait : options_.lock_timeout;
  }
  if (wait_for_lock(refused, context.step, waiting, context.progress, context.stop)) return true;
  if (context.stop.stop_requested()) {
    refused.error.kind = SqlError::Kind::kCancelled;
  } else {
    explain_lock_timeout(refused, context.step, waiting);
  }
  return false;
}

void GuardedTarget::explain_lock_timeout(Refused& refused, const PlannedStep& step, const Waiting& waiting) {
  const std::string tried = std::to_string(waiting.attempts) +
                            (waiting.attempts == 1 ? " attempt in " : " attempts in ") + in_words(waiting.endured) +
                            ", the limit set by --lock-patience";
  if (refused.error.kind == SqlError::Kind::kYielded) {
    refused.error.words =
        "every attempt was cancelled because it blocked other sessions for longer than --yield-after " +
        in_words(options_.yield_after) + " (" + tried +
        "). Run it when the database is less busy, or raise --yield-after";
    return;
  }
  if (waiting.attempts == 0) return;  // the lock was never requested, and the error says why
  const std::optional<Blocker> by = holder(refused, step);
  refused.error.words += " (" + tried + "; the lock is held by " + (by ? by->session : "another session") + ")";
}

bool GuardedTarget::wait_for_lock(const Refused& refused, const PlannedStep& step, Waiting& waiting,
                                  const OnProgress& progress, const std::stop_token& stop) {
  const bool gave_way = refused.error.kind == SqlError::Kind::kYielded;
  const bool briefly = waiting.limit.count() > 0 && waiting.limit < options_.lock_timeout;
  const bool in_passing = !gave_way && (briefly || db_->table_locking() == nullptr);
  ++waiting.attempts;
  if (refused.error.kind == SqlError::Kind::kLockTimeout) waiting.endured += waiting.limit;
  if (gave_way) waiting.endured += options_.yield_after;
  if (lock_wait_exhausted(waiting)) return false;
  if (in_passing) waiting.approach.refused();
  const Duration delay = (in_passing ? waiting.in_passing : waiting.in_queue).next();
  const bool worth_a_line = !briefly || waiting.endured >= kBriefMax;
  if (!in_passing || (worth_a_line && waiting.endured >= waiting.tell_at)) {
    waiting.tell_at = waiting.endured + pause_between_lines(waiting);
    const std::optional<Blocker> by = progress && !gave_way ? holder(refused, step) : std::nullopt;
    const std::string what =
        refused.statement ? one_shown_line(step.statements[*refused.statement].text) : refused.what;
    std::string why = "timed out after " + std::to_string(waiting.limit.count()) + " ms waiting for a lock";
    if (refused.error.state == "40P01") why = "rolled back after a deadlock";
    if (refused.error.state == "40001") why = "the transaction conflicted with a concurrent one";
    if (gave_way) why = "yielded to the sessions that it blocked";
    tell(progress, {.kind = gave_way ? Progress::Kind::kYielded : Progress::Kind::kLockTimeout,
                    .text = why + (by ? ", held by " + by->session : "") + ": " + what + "; attempt " +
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
