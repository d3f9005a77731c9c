// lock_waiter.h - waits for locks: outside the lock queue if the holders are visible, otherwise briefly in it.
//
// A LockWaiter serves one transaction, or one statement outside a transaction, over all its attempts. An attempt calls
// wait_until_free(), then take_locks() before each statement, and retries() if it fails.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "applier/execution/context.h"
#include "applier/execution/reporter.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class LockWaiter {
 public:
  // The references must outlive it. With an empty `request`, the statements lock without a prior check.
  LockWaiter(TargetSession& session, StepReporter& reporter, const StepContext& context, db::LockRequest request);

  // The session holds nothing that a later transaction needs, so a survey may replace it. Not in a break-glass run.
  void allow_reconnect() { reconnects_ = !session_.in_break_glass(); }

  // Gives up sooner than --lock-patience.
  void shorten_patience(Duration max) {
    if (patience_.count() == 0 || max < patience_) patience_ = max;
  }

  // Begins an attempt: waits, with no transaction open, until no session seems to hold a conflicting lock. If only
  // autovacuum is left, interrupts it.
  std::expected<void, Rejection> wait_until_free();
  // Takes the locks of that statement ahead of it, or limits its wait for them. Deferred.
  db::Sql<void> take_locks(std::size_t index);
  // True after the pause before another attempt. Otherwise `refused` says why there is none. `took`: the last attempt.
  bool retries(Rejection& refused, Duration took);
  // That pause. False: stopped, or the total wait is over.
  bool pause_before_retry(const Rejection& refused);

  // What the last survey has found.
  [[nodiscard]] bool blocks_others() const { return db::blocks_others(request_); }
  [[nodiscard]] std::size_t locks_found() const { return found_.size(); }
  // How long this attempt may wait for locks that would block other sessions.
  [[nodiscard]] Duration budget() const { return budget_; }

  // How long the attempt waits for a lock, which counts towards the total if the lock is refused.
  [[nodiscard]] Duration limit() const { return limit_; }
  void set_limit(Duration limit) { limit_ = limit; }
  // For a caller that sets the server's lock timeout itself, or runs a migration's statement that does.
  void note_server_timeout(Duration timeout) { attempt_.limit = timeout; }
  void note_migration_timeout() { attempt_.own_limit = true; }

 private:
  struct Attempt {
    Duration limit{0};                 // the server's current lock timeout
    bool own_limit = false;            // the migration has set its own
    bool holds_locks = false;          // strong ones
    bool outwaits_autovacuum = false;  // on a table that only the statement itself can lock
  };

  db::Sql<db::LockSurvey> survey(db::TableLocking& locking);
  bool is_worth_a_trial(db::TableLocking& locking);
  db::Sql<Duration> interrupt_autovacuum(db::TableLocking& locking, const std::vector<db::LockHolder>& workers);
  void continue_without_survey(const db::SqlError& error);
  void report_holders(const std::vector<db::LockHolder>& holders);
  db::Sql<void> acquire(const std::vector<std::size_t>& strong);
  void report_retry(const Rejection& refused, Duration delay);
  void explain_lock_timeout(Rejection& refused);
  std::optional<db::Blocker> holder(const Rejection& refused);
  [[nodiscard]] std::span<const db::FoundLock> found_for(std::size_t wanted) const;
  // The indexes in request_ of the statement's locks on existing tables that would block the application.
  [[nodiscard]] std::vector<std::size_t> strong_locks_of(std::size_t statement) const;
  [[nodiscard]] Duration report_interval() const;
  [[nodiscard]] std::string time_left() const;
  [[nodiscard]] std::string milliseconds_left() const;  // empty: there is no limit
  [[nodiscard]] db::SqlError expired_error(const db::LockHolder& holder) const;
  [[nodiscard]] bool is_exhausted() const;

  TargetSession& session_;
  StepReporter& reporter_;
  const StepContext& context_;
  db::Driver& db_ = session_.db();
  const db::TargetOptions& options_ = session_.options();
  Duration patience_ = options_.lock_patience;
  db::LockRequest request_;
  std::vector<db::FoundLock> found_;         // by the last survey
  std::vector<db::FoundLock> unforeseen_;    // where an attempt waited for autovacuum, perhaps without a request
  std::vector<std::size_t> refused_;         // indexes in request_, the most recently refused first
  std::optional<std::size_t> last_refused_;  // the statement
  Attempt attempt_;
  bool reconnects_ = false;
  bool has_considered_trial_ = false;
  bool costly_ = false;  // an attempt has worked for longer than the lock timeout before it was refused
  db::Approach approach_;
  const db::Steady::time_point began_ = db::Steady::now();
  Duration budget_;
  Duration limit_;
  int attempts_ = 0;           // that were refused a lock
  Duration waited_{0};         // in total, without the time in which statements ran
  Duration report_at_{0};      // when waited_ is next reported
  std::string last_reported_;  // the blocking transaction that was reported last
  Backoff queued_backoff_;     // between attempts that block others
  Backoff brief_backoff_;      // between attempts that hardly do
};

}  // namespace syzygy::applier
