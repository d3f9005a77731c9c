#include "applier/execution/lock_waiter.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "applier/execution/failure.h"
#include "applier/new_relations.h"
#include "applier/progress.h"
#include "applier/statements.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::applier {
namespace {

constexpr Duration kBriefRetryMin{10};  // after a brief attempt
constexpr Duration kBriefRetryMax{250};

constexpr Duration kBriefMax{1'000};  // shorter waits are not reported

constexpr Duration kTrialWait{5};            // of an attempt that may not need the table that is held
constexpr Duration kInterruptionMin{1'000};  // of autovacuum, with the server's default deadlock_timeout

std::vector<std::string> transactions_of(const std::vector<db::LockHolder>& holders) {
  std::vector<std::string> transactions;
  transactions.reserve(holders.size());
  for (const db::LockHolder& holder : holders) transactions.push_back(holder.transaction);
  return transactions;
}

// Moves the autovacuum workers that can be interrupted out of `holders`.
std::vector<db::LockHolder> take_workers(std::vector<db::LockHolder>& holders) {
  std::vector<db::LockHolder> workers;
  std::ranges::copy_if(holders, std::back_inserter(workers), &db::LockHolder::cancellable);
  std::erase_if(holders, [](const db::LockHolder& holder) { return holder.cancellable; });
  return workers;
}

// Waiting to upgrade a lock that blocks writes makes the server abort the requests that have read the table and then
// write it. acquire() never waits for an upgrade, so it takes both locks, even those of a branch that may not run.
void acquire_upgrades(std::vector<db::FoundLock>& found) {
  std::map<std::string, migration::LockMode> first_blocking;  // by table
  std::set<std::string> upgraded;
  for (const db::FoundLock& lock : found) {
    if (!lock.lockable || !is_blocking(lock.mode)) continue;
    const migration::LockMode held = first_blocking.try_emplace(lock.table, lock.mode).first->second;
    if (lock.mode > held) upgraded.insert(lock.table);
  }
  for (db::FoundLock& lock : found) {
    if (is_blocking(lock.mode) && upgraded.contains(lock.table)) lock.certain = true;
  }
}

// Whether it is a DO block whose locks may be those of a branch that does not run. A block that handles errors does not
// count, because it could swallow a lock timeout.
bool may_skip_its_locks(const migration::PlannedStep& step, std::size_t index) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  if (index >= step.analyses.size() || !step.analyses[index].is_block) return false;
  const std::string& text = step.statements[index].text;
  const auto handles_errors = [](const std::string& code) {
    return std::ranges::count(migration::names_in(kDialect, code), "exception") > 0;
  };
  return !migration::is_split_block(text) &&
         std::ranges::none_of(migration::string_values(kDialect, text), handles_errors);
}

// Why an attempt is repeated, in words and as a code.
std::pair<std::string, CodedMessage> retry_cause(bool yielded, db::ErrorClass error, Duration limit) {
  if (yielded) return {"yielded to the sessions that it blocked", CodedMessage{"RETRY_AFTER_YIELD"}};
  if (error == db::ErrorClass::kDeadlock) return {"rolled back after a deadlock", CodedMessage{"RETRY_AFTER_DEADLOCK"}};
  if (error == db::ErrorClass::kSerializationFailure)
    return {"the transaction conflicted with a concurrent one", CodedMessage{"RETRY_AFTER_CONFLICT"}};
  return {"timed out after " + in_milliseconds(limit) + " ms waiting for a lock",
          CodedMessage{"RETRY_AFTER_LOCK_TIMEOUT", {{"timeout", in_milliseconds(limit)}}}};
}

}  // namespace

LockWaiter::LockWaiter(TargetSession& session, StepReporter& reporter, const StepContext& context,
                       db::LockRequest request)
    : session_(session),
      reporter_(reporter),
      context_(context),
      request_(std::move(request)),
      approach_(std::max(options_.lock_timeout, Duration{1})),
      budget_(options_.lock_timeout),
      limit_(options_.lock_timeout),
      queued_backoff_(options_.retry_delay_min, options_.retry_delay_max),
      brief_backoff_(kBriefRetryMin, kBriefRetryMax) {
  if (options_.lock_timeout.count() == 0) request_ = {};  // without a timeout, wait in the queue
  // Finding the holders of each lock takes longer than most steps on empty tables. The lock timeout still applies.
  const auto is_new = [&](const db::LockRequest::Wanted& one) { return is_uncontended(one.lock, context.run); };
  if (std::ranges::all_of(request_.wanted, is_new)) request_ = {};
}

std::expected<void, Rejection> LockWaiter::wait_until_free() {
  db::TableLocking* locking = db_.table_locking();
  attempt_ = {.limit = options_.lock_timeout};
  if (locking == nullptr || (request_.wanted.empty() && unforeseen_.empty())) return {};
  const auto refused = [&](db::SqlError error) {
    const auto statement = request_.wanted.empty() ? last_refused_ : request_.wanted.front().statement;
    return std::unexpected(Rejection{std::move(error), statement, "a lock"});
  };
  const Duration waited_before = waited_;
  const auto began = db::Steady::now();
  Duration granted{0};  // the longest wait that the approach has allowed
  while (!context_.stop.stop_requested()) {
    auto seen = survey(*locking);
    if (!seen && seen.error().kind == db::SqlError::Kind::kLost) return refused(seen.error());
    if (!seen) {
      continue_without_survey(seen.error());
      return {};
    }
    found_ = std::move(seen->found);
    acquire_upgrades(found_);
    const bool may_interrupt = patience_.count() == 0 || patience_ - waited_ >= kInterruptionMin;
    const auto workers = may_interrupt ? take_workers(seen->holders) : std::vector<db::LockHolder>{};
    const auto wait = approach_.observe(db::since(began_), transactions_of(seen->holders));
    waited_ = waited_before + db::since(began);
    if (approach_.has_long_holder() && !std::exchange(has_considered_trial_, true) && is_worth_a_trial(*locking)) {
      budget_ = std::min(kTrialWait, options_.lock_timeout);
      return {};
    }
    if (!wait) {
      if (is_exhausted()) return refused(expired_error(seen->holders.front()));
      if (approach_.has_long_holder()) report_holders(seen->holders);
      if (!db::pause(approach_.pause(), context_.stop)) break;
      continue;
    }
    granted = std::max(granted, *wait);
    budget_ = costly_ ? options_.lock_timeout : granted;
    if (workers.empty()) return {};
    const auto left_to_statement = interrupt_autovacuum(*locking, workers);
    if (!left_to_statement) return refused(left_to_statement.error());
    if (left_to_statement->count() > 0) {
      attempt_.outwaits_autovacuum = true;
      budget_ = *left_to_statement;
      return {};
    }
  }
  return refused(stopped_error());
}

// Whether only the branches of DO blocks need the tables that are held, so that a brief attempt may succeed.
bool LockWaiter::is_worth_a_trial(db::TableLocking& locking) {
  const migration::PlannedStep& step = context_.step;
  if (!step.step.atomic || attempts_ > 0) return false;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    if (sets_lock_timeout(step, i)) return false;
  }
  std::vector<db::FoundLock> needed;
  std::ranges::copy_if(found_, std::back_inserter(needed), [&](const db::FoundLock& lock) {
    return lock.certain || !is_blocking(lock.mode) || !may_skip_its_locks(step, request_.wanted[lock.wanted].statement);
  });
  if (needed.size() == found_.size()) return false;
  const auto holders = locking.holders(needed);
  // A lock that is granted here would still wait for a standby's report.
  return holders && holders->empty() && session_.replicas().holders(found_, context_.progress).empty();
}

db::Sql<Duration> LockWaiter::interrupt_autovacuum(db::TableLocking& locking,
                                                   const std::vector<db::LockHolder>& workers) {
  std::vector<db::FoundLock> tables = found_;
  std::ranges::copy(unforeseen_, std::back_inserter(tables));
  return locking.interrupt_autovacuum(tables, workers, context_.stop);
}

db::SqlError LockWaiter::expired_error(const db::LockHolder& holder) const {
  const std::string& session = holder.blocker.session;
  const char* const advice =
      holder.prevents_wraparound
          ? ". That vacuum cannot be interrupted; rerun the command when it has finished, or raise --lock-patience"
          : "";
  db::SqlError error = db_.lock_timeout_error("timed out after " + readable_duration(waited_) +
                                              " (--lock-patience) waiting for a lock on " + holder.table +
                                              ", held by " + session + advice);
  error.coded = CodedMessage{"LOCK_WAIT_EXPIRED",
                             {{"waited", in_milliseconds(waited_)}, {"table", holder.table}, {"session", session}}};
  return error;
}

// The holders include those on the replicas.
db::Sql<db::LockSurvey> LockWaiter::survey(db::TableLocking& locking) {
  auto seen = locking.survey(request_);
  // A session that is lost here held nothing.
  if (!seen && seen.error().kind == db::SqlError::Kind::kLost && reconnects_ && db_.connect())
    seen = locking.survey(request_);
  if (!seen) return seen;
  std::vector<db::LockHolder> unforeseen = SYZYGY_TRY(locking.holders(unforeseen_));
  for (db::LockHolder& holder : unforeseen) {
    if (std::ranges::count(seen->holders, holder.transaction, &db::LockHolder::transaction) == 0)
      seen->holders.push_back(std::move(holder));
  }
  std::ranges::move(session_.replicas().holders(seen->found, context_.progress), std::back_inserter(seen->holders));
  return seen;
}

void LockWaiter::continue_without_survey(const db::SqlError& error) {
  reporter_.warn_once(
      context_.progress,
      "cannot check who holds locks, so queries may wait for up to --lock-timeout behind this migration: " +
          error.message);
  request_ = {};
  found_.clear();
  unforeseen_.clear();
  budget_ = options_.lock_timeout;
}

void LockWaiter::report_holders(const std::vector<db::LockHolder>& holders) {
  const db::LockHolder& first = holders.front();
  if (last_reported_ == first.transaction && waited_ < report_at_) return;
  last_reported_ = first.transaction;
  report_at_ = waited_ + report_interval();
  const std::size_t others = holders.size() - 1;
  report(context_.progress, {.kind = Progress::Kind::kBlocked,
                             .text = "waiting for a lock on " + first.table + ", held by " + first.blocker.session +
                                     (others == 0 ? "" : " and " + std::to_string(others) + " more") +
                                     "; no queries are blocked" + time_left(),
                             .coded = CodedMessage{"LOCK_AWAITED_OUTSIDE_QUEUE",
                                                   {{"table", first.table},
                                                    {"session", first.blocker.session},
                                                    {"count", others == 0 ? "" : std::to_string(others)},
                                                    {"remaining", milliseconds_left()}}},
                             .blocker = first.blocker,
                             .waited = waited_});
}

db::Sql<void> LockWaiter::take_locks(std::size_t index) {
  if (found_.empty()) return {};
  attempt_.own_limit = attempt_.own_limit || sets_lock_timeout(context_.step, index);
  const std::vector<std::size_t> strong = strong_locks_of(index);
  SYZYGY_TRY(acquire(strong));
  if (attempt_.own_limit) return {};

  // The server times each wait separately, so the locks that are left to the statement share the budget.
  std::ptrdiff_t left = 0;
  for (const std::size_t wanted : strong) left += std::ranges::count(found_for(wanted), false, &db::FoundLock::certain);
  if (attempt_.outwaits_autovacuum) left = 1;
  const Duration limit = strong.empty()
                             ? options_.lock_timeout
                             : std::max(Duration{1}, Duration{budget_.count() / std::max<std::ptrdiff_t>(left, 1)});
  return std::exchange(attempt_.limit, limit) == limit ? db::Sql<void>{} : db_.table_locking()->limit_lock_wait(limit);
}

// Each lock is taken just before the statement that needs it. One that was refused in an earlier attempt is taken first
// instead, because the application evidently uses the tables in another order.
db::Sql<void> LockWaiter::acquire(const std::vector<std::size_t>& strong) {
  std::vector<std::size_t> order = strong.empty() || attempt_.holds_locks ? std::vector<std::size_t>{} : refused_;
  std::ranges::copy_if(strong, std::back_inserter(order),
                       [&](std::size_t wanted) { return std::ranges::find(refused_, wanted) == refused_.end(); });
  for (const std::size_t wanted : order) {
    std::vector<db::FoundLock> tables;
    std::ranges::copy_if(found_for(wanted), std::back_inserter(tables), &db::FoundLock::certain);
    const db::LockBudget budget{attempt_.own_limit ? Duration{0} : budget_, options_.lock_timeout,
                                attempt_.holds_locks};
    const db::Origin origin{db::Origin::Part::kMigration, request_.wanted[wanted].statement, wanted};
    SYZYGY_TRY(db_.table_locking()->acquire(tables, budget, origin));
    attempt_.holds_locks = attempt_.holds_locks || !tables.empty();
  }
  attempt_.holds_locks = attempt_.holds_locks || !strong.empty();
  return {};
}

bool LockWaiter::retries(Rejection& refused, Duration took) {
  if (refused.error.kind != db::SqlError::Kind::kLockTimeout && refused.error.kind != db::SqlError::Kind::kYielded)
    return false;
  last_refused_ = refused.statement;
  const std::string& vacuumed = refused.error.vacuumed_table;
  if (!vacuumed.empty() && std::ranges::count(unforeseen_, vacuumed, &db::FoundLock::table) == 0)
    unforeseen_.push_back({.table = vacuumed, .mode = migration::LockMode::kShareUpdateExclusive});
  if (refused.error.origin && !found_.empty()) {
    const db::Origin& origin = *refused.error.origin;
    if (origin.lock) {
      std::erase(refused_, *origin.lock);
      refused_.insert(refused_.begin(), *origin.lock);
    }
    const bool strong = refused.statement && !strong_locks_of(*refused.statement).empty();
    costly_ = costly_ || took >= options_.lock_timeout + budget_ + db_.latency() * 2;
    limit_ = strong && !costly_ ? budget_ : options_.lock_timeout;
  }
  if (pause_before_retry(refused)) return true;
  if (context_.stop.stop_requested()) {
    refused.error.kind = db::SqlError::Kind::kCancelled;
  } else {
    explain_lock_timeout(refused);
  }
  return false;
}

bool LockWaiter::pause_before_retry(const Rejection& refused) {
  const bool yielded = refused.error.kind == db::SqlError::Kind::kYielded;
  const bool shortened = limit_.count() > 0 && limit_ < options_.lock_timeout;
  const bool brief = !yielded && (shortened || db_.has_single_writer());  // it has hardly blocked others
  ++attempts_;
  if (refused.error.kind == db::SqlError::Kind::kLockTimeout) waited_ += limit_;
  if (yielded) waited_ += options_.yield_after;
  if (is_exhausted()) return false;
  if (brief) approach_.refused();
  const Duration delay = (brief ? brief_backoff_ : queued_backoff_).pause(db::chance());
  const bool noticeable = !shortened || waited_ >= kBriefMax;
  if (!brief || (noticeable && waited_ >= report_at_)) report_retry(refused, delay);
  waited_ += delay;
  return db::pause(delay, context_.stop);
}

void LockWaiter::report_retry(const Rejection& refused, Duration delay) {
  const bool yielded = refused.error.kind == db::SqlError::Kind::kYielded;
  report_at_ = waited_ + report_interval();
  const std::optional<db::Blocker> by = context_.progress && !yielded ? holder(refused) : std::nullopt;
  const std::string what =
      refused.statement ? statement_excerpt(context_.step.statements[*refused.statement].text) : refused.what;
  auto [why, coded] = retry_cause(yielded, db_.classify(refused.error.state), limit_);
  coded.arguments.insert({{"session", by ? by->session : ""},
                          {"statement", what},
                          {"attempt", std::to_string(attempts_ + 1)},
                          {"delay", in_milliseconds(delay)},
                          {"remaining", milliseconds_left()}});
  report(context_.progress,
         {.kind = yielded ? Progress::Kind::kYielded : Progress::Kind::kLockTimeout,
          .text = why + (by ? ", held by " + by->session : "") + ": " + what + "; attempt " +
                  std::to_string(attempts_ + 1) + " in " + std::to_string(delay.count()) + " ms" + time_left(),
          .coded = std::move(coded),
          .attempt = attempts_,
          .blocker = by,
          .retry_in = delay,
          .waited = waited_});
}

void LockWaiter::explain_lock_timeout(Rejection& refused) {
  const std::string tried = std::to_string(attempts_) + (attempts_ == 1 ? " attempt in " : " attempts in ") +
                            readable_duration(waited_) + ", the limit set by --lock-patience";
  if (refused.error.kind == db::SqlError::Kind::kYielded) {
    refused.error.message =
        "every attempt was cancelled because it blocked other sessions for longer than --yield-after " +
        readable_duration(options_.yield_after) + " (" + tried +
        "). Run it when the database is less busy, or raise --yield-after";
    refused.error.coded = CodedMessage{"YIELDED_EVERY_ATTEMPT", {{"limit", in_milliseconds(options_.yield_after)}}};
    return;
  }
  if (attempts_ == 0) return;  // the lock was never requested, and the error says why
  const std::optional<db::Blocker> by = holder(refused);
  const std::string session = by ? by->session : "another session";
  refused.error.coded = coded_cause(refused.error);
  refused.error.coded.arguments.insert(
      {{"attempts", std::to_string(attempts_)}, {"waited", in_milliseconds(waited_)}, {"session", session}});
  refused.error.message += " (" + tried + "; the lock is held by " + session + ")";
}

// Best effort: by now the holder may be another one, or none.
std::optional<db::Blocker> LockWaiter::holder(const Rejection& refused) {
  if (refused.statement && *refused.statement >= context_.step.analyses.size()) return std::nullopt;
  if (refused.statement && db_.table_locking() == nullptr) return std::nullopt;
  auto held = refused.statement ? db_.table_locking()->holder_of(context_.step.analyses[*refused.statement])
              : refused.error.kind == db::SqlError::Kind::kRefused ? db_.step_lock_holder()
                                                                   : db_.writer();
  return held ? *held : std::nullopt;
}

std::span<const db::FoundLock> LockWaiter::found_for(std::size_t wanted) const {
  return std::ranges::equal_range(found_, wanted, {}, &db::FoundLock::wanted);
}

std::vector<std::size_t> LockWaiter::strong_locks_of(std::size_t statement) const {
  std::vector<std::size_t> strong;
  for (const auto& one :
       std::ranges::equal_range(request_.wanted, statement, {}, &db::LockRequest::Wanted::statement)) {
    const auto wanted = static_cast<std::size_t>(&one - request_.wanted.data());
    if (is_blocking(one.lock.mode) && !found_for(wanted).empty()) strong.push_back(wanted);
  }
  return strong;
}

Duration LockWaiter::report_interval() const {
  return std::min(std::max(waited_, options_.report_after), kReportIntervalMax);
}

std::string LockWaiter::time_left() const {
  if (patience_.count() == 0) return "";
  return "; giving up in " + readable_duration(std::max(Duration{0}, patience_ - waited_)) +
         (patience_ == options_.lock_patience ? " (--lock-patience)" : "");
}

std::string LockWaiter::milliseconds_left() const {
  if (patience_.count() == 0) return "";
  return in_milliseconds(std::max(Duration{0}, patience_ - waited_));
}

bool LockWaiter::is_exhausted() const { return patience_.count() > 0 && waited_ >= patience_; }

}  // namespace syzygy::applier
