// guarded_target.h - the protocol's rules for a target database, written once for every kind of database (driver.h).
//
// Its private sections name the files that implement them. Thread rules and failures are as in target.h.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "applier/progress.h"
#include "applier/replicas.h"
#include "applier/target.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "history/backfill_table.h"
#include "history/ledger.h"
#include "migration/rewrite/backfill.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {

inline constexpr const char* kStopped = "stopped";  // before a statement was sent

// What a failed step leaves in the database.
enum class Left : std::uint8_t {
  kNothing,
  kSome,         // some statements; the next run starts at the first
  kResumes,      // some statements; the next run resumes after them
  kUnknownPart,  // a statement has committed an unknown part of its work
};

// Whether a statement is cancelled in favour of the sessions that it blocks.
enum class YieldPolicy : std::uint8_t {
  kNever,
  kToBlockedSessions,  // after --yield-after
  kWhileWaiting,       // for a lock itself, after --lock-timeout
};

class GuardedTarget final : public Target {
 public:
  GuardedTarget(std::unique_ptr<Driver> driver, Replicas replicas, TargetOptions options);

  [[nodiscard]] std::string describe() const override { return db_->describe(); }
  Result<Identity> identity() override;
  Result<Identity> identity(const Snapshot& seen) override;
  Result<Fencing> fencing() override;
  Result<void> prepare() override;
  Result<void> bind() override;
  Result<std::string> rebind(std::string_view who, std::string_view reason) override;
  Result<Snapshot> snapshot(const RoundId& round) override;
  Result<std::vector<HistoryEntry>> history() override;
  Result<std::vector<AuditEntry>> audit() override;
  Result<std::vector<std::string>> definitions() override;
  Result<std::string> default_schema() override;
  Result<void> note_local_steps(const std::vector<PlannedStep>& steps) override;
  Result<std::optional<AppliedFile>> local_step(const AppliedStep& step) override;
  ClaimResult claim(const ClaimRequest& request, const OnProgress& progress, std::stop_token stop) override;
  ApplyResult apply_step(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                         const OnProgress& progress, std::stop_token stop) override;
  SettleResult settle(const RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                      std::stop_token stop) override;
  Result<void> await_replicas(const OnProgress& progress, std::stop_token stop) override;
  Result<bool> mark_ended(Token token, const IncarnationId& incarnation) override;
  Result<void> refuse_coordinated() override;
  BreakGlassResult break_glass_begin(const BreakGlass& request, const OnProgress& progress,
                                     std::stop_token stop) override;
  Result<void> break_glass_end() override;
  Result<Adoption> adopt(const std::vector<KnownStep>& directory, const std::optional<StepId>& at,
                         std::string_view who) override;
  Result<std::string> accept(const StepId& step, const std::string& content, std::string_view who,
                             std::string_view reason) override;
  Result<std::vector<BegunStep>> settle_begun(const RunInfo& run, const std::vector<StepId>& steps,
                                              std::string_view reason) override;
  Result<void> record_begun(const RunInfo& run, const Step& step, bool last, std::string_view reason) override;
  Result<void> mark_applied(const RunInfo& run, const Step& step, std::string_view reason) override;
  Result<BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason) override;
  Result<std::vector<std::pair<std::string, std::string>>> exec_environment(const RunInfo& run,
                                                                            std::string_view pgoptions) override;
  Result<std::vector<BackfillRecord>> backfills() override;
  Result<void> control_backfill(const StepId& id, const BackfillDecision& decision) override;
  Result<BackfillEnd> work_on_backfill(const BackfillWork& work, const OnProgress& progress,
                                       std::stop_token stop) override;
  Result<SessionsLeft> sessions_of(const RunInfo& run) override;
  Result<SessionsLeft> end_sessions_of(const RunInfo& run, Duration wait_max) override;
  Result<DdlGuard> ddl_guard() override;
  Result<void> install_ddl_guard(const DdlGuard& guard, std::string_view who, std::string_view reason) override;
  Result<bool> remove_ddl_guard(std::string_view who, std::string_view reason) override;
  Result<std::string> ddl_guard_script(const DdlGuard& guard) override;
  std::vector<Finding> diagnose() override;

 private:
  Result<Identity> read_identity();  // also caches it, for use inside a transaction
  // Runs `script` and writes the audit row, in one transaction.
  Result<void> change_ddl_guard(const std::string& script, const AuditEntry& entry);

  // Runs `call`, which must be repeatable. Retries it after a lock timeout, and once on a new session if the idle one
  // has died.
  template <class T>
  Result<T> reading(std::string_view doing, const std::function<Sql<T>()>& call);
  Sql<Snapshot> read_snapshot(const RoundId& round);  // REQUIRES: a transaction
  Sql<Snapshot> read_history(const RoundId& round);   // everything except `first_deployment`
  Sql<std::optional<FirstDeployment>> read_first_deployment(const Snapshot& seen);
  // Writes the history of a step that this process did not run, and commits. REQUIRES: the fence row is locked.
  Sql<Result<void>> record_by_hand(const RunInfo& run, const Step& step, bool last, const AuditEntry& entry);
  Sql<void> write_settled(const BegunStep& mark, std::string_view who, std::string_view reason, Token token);
  Sql<Result<Adoption>> adopt_begun(const Snapshot& snap, const KnownStep& step, Direction direction,
                                    std::string_view who);
  Sql<Result<Adoption>> adopt_more(const Snapshot& snap, const std::vector<KnownStep>& directory,
                                   const std::optional<StepId>& at, std::string_view who);

  // ---- claim.cpp
  struct NotGiven {  // by another session; nothing is held
    std::optional<Blocker> blocker;
  };
  using TakenRow = std::variant<Ledger::Fence, NotGiven>;
  // Begins a transaction and locks the fence row in it, without waiting. NotGiven and errors: rolled back.
  Sql<TakenRow> take_row();
  struct Refusal {
    ClaimRow row;
  };
  struct OtherName {
    Error error;
  };
  using ClaimStep =
      std::variant<ClaimRow, Refusal, NotGiven, OtherName>;  // ClaimRow: committed; the claim before this one
  Sql<ClaimStep> try_claim(const ClaimRequest& request);
  void report_blocked(const std::optional<Blocker>& blocker, BlockedPolicy policy, const OnProgress& progress,
                      std::string& last_reported, bool local = false);

  // ---- types of the step code
  // The arguments of apply_step().
  struct Context {
    const RunInfo& run;
    const PlannedStep& step;
    const ApplyOptions& options;
    const OnProgress& progress;
    const std::stop_token& stop;
  };
  struct Refused {  // by the database
    SqlError error;
    std::optional<std::size_t> statement;  // of the step; nullopt: one of Syzygy's own, which `what` names
    std::string what;
    bool committed = false;   // a part of an atomic step was committed despite all guards
    bool unfinished = false;  // the statement has committed a part of its work
  };
  // The result that ends the step early; nullopt: continue.
  using Ended = std::optional<ApplyResult>;
  // What proves that no other applier has taken over. Under the step lock, a lost session cannot be replaced. A
  // background worker has no claim; its transactions check the backfill's row.
  enum class Guard : std::uint8_t { kClaim, kClaimAndStepLock, kStepLock, kBackfillRow };
  static bool checks_claim(Guard guard) { return guard == Guard::kClaim || guard == Guard::kClaimAndStepLock; }
  // The lock waits of a transaction, or of a statement outside one, over all its attempts.
  struct Waiting {
    Waiting(const TargetOptions& options, LockRequest locks);
    [[nodiscard]] std::span<const FoundLock> found_for(std::size_t wanted) const;
    // The indexes in `request` of the statement's locks on existing tables that would block the application.
    [[nodiscard]] std::vector<std::size_t> strong_locks_of(std::size_t statement) const;

    struct Attempt {
      Duration limit{0};         // the server's current lock timeout
      bool own_limit = false;    // the migration has set its own
      bool holds_locks = false;  // strong ones
    };

    LockRequest request;               // empty: the statements lock without a prior check
    std::vector<FoundLock> found;      // by the last survey
    std::vector<std::size_t> refused;  // indexes in `request`, the most recently refused first
    Attempt attempt;
    bool reconnects = false;  // the session holds nothing that is needed during the survey
    bool costly = false;      // an attempt has worked for longer than the lock timeout before it was refused
    Approach approach;
    Steady::time_point began = Steady::now();
    Duration wait;              // for locks that would block other sessions
    Duration limit;             // for the lock that was refused last
    int attempts = 0;           // that were refused a lock
    Duration endured{0};        // the total wait, without the time in which statements ran
    Duration tell_at{0};        // when `endured` is next reported
    std::string last_reported;  // the blocking transaction that was reported last
    Backoff in_queue;           // between attempts that block others
    Backoff in_passing;         // between attempts that hardly do
  };
  struct Transaction {
    struct {
      const char* before;
      const char* after;
    } points;                    // around its commit, where a test may kill this process
    Left left = Left::kNothing;  // of the step, if it fails
    Guard guard = Guard::kClaim;
    Waiting* waiting = nullptr;                           // for the locks of the step's own statements
    std::optional<std::size_t> statement = std::nullopt;  // of the step, that its own queries work for
    std::string what = "COMMIT";                          // shown while it runs
    YieldPolicy gives_way = YieldPolicy::kNever;
    bool announces = false;  // its statements are the step's, and are reported as they start
    bool flushes = true;
    std::vector<Submitted> prelude = {};
  };
  // The contents of a transaction. It is called once per attempt.
  using Body = std::function<Sql<void>(const RunOptions& waits)>;

  // ---- apply.cpp
  ApplyResult apply_by_kind(const Context& context);
  [[nodiscard]] std::vector<StepId> applied_after(const Step& step) const;
  // Resets the session and writes the step's history. Deferred. REQUIRES: kept_.
  Sql<void> write_done(const RunInfo& run, const Step& step, bool last, Duration took, const RunOptions& waits = {});
  // Its part that writes the history rows, Syzygy's and another tool's.
  Sql<void> write_applied(const RunInfo& run, const Step& step, Duration took, const RunOptions& waits);
  // write_done() in a transaction of its own, for a step whose work is committed.
  ApplyResult record_applied(const Context& context, Guard guard, Left left, Duration took);

  // ---- new_table.cpp
  // Creates the schemas and the table that the directory's own tool would, in a step's first transaction.
  Sql<void> prepare_database(const RunOptions& waits);
  Sql<void> make_new_table(const RunOptions& waits);

  // ---- transaction.cpp
  // Runs `body` under the guard, and retries it after a lock timeout. nullopt: committed.
  Ended in_transaction(const Context& context, const Transaction& transaction, const Body& body);
  Sql<void> one_attempt(const Context& context, const Transaction& transaction, const RunOptions& waits,
                        const Body& body);
  // The step is not in the history, and its predecessor is. Deferred.
  Sql<void> require_pending(const Context& context);
  // Makes the later transactions of this step fail if the server has been restarted or replaced meanwhile.
  Sql<void> pin_server();
  Sql<ApplyResult> explain_unmet(const Context& context, Guard guard);

  // ---- lock_wait.cpp
  // Begins an attempt: waits, with no transaction open, until no session seems to hold a conflicting lock.
  std::expected<void, Refused> wait_until_free(const Context& context, Waiting& waiting);
  // Takes the locks of that statement ahead of it, or limits its wait for them. Deferred.
  Sql<void> take_locks(Waiting& waiting, const PlannedStep& step, std::size_t index);
  // True after the pause before another attempt. Otherwise `refused` says why there is none. `took`: the last attempt.
  bool retries(const Context& context, Refused& refused, Waiting& waiting, Duration took);
  // That pause. False: stopped, or the total wait is over.
  bool wait_for_lock(const Refused& refused, const PlannedStep& step, Waiting& waiting, const OnProgress& progress,
                     const std::stop_token& stop);
  void explain_lock_timeout(Refused& refused, const PlannedStep& step, const Waiting& waiting);
  std::optional<Blocker> holder(const Refused& refused, const PlannedStep& step);
  [[nodiscard]] Duration pause_between_lines(const Waiting& waiting) const;
  [[nodiscard]] std::string time_left(const Waiting& waiting) const;
  [[nodiscard]] bool lock_wait_exhausted(const Waiting& waiting) const;

  // ---- progress.cpp
  // Reports on `what` while it runs. With an `attempt`, also reports each statement of the step as it starts.
  RunOptions run_options(const Context& context, std::string what, YieldPolicy gives_way, int attempt = 0);
  void warn_once(const OnProgress& progress, const std::string& warning);

  // ---- failure.cpp
  // `statement` and `what` apply unless the error has an origin.
  static Refused refusal(SqlError error, std::optional<std::size_t> statement, std::string what);
  ApplyResult result_of(const Refused& refused, const PlannedStep& step, Left left);

  // ---- steps/transactional.cpp
  ApplyResult apply_atomic(const Context& context);
  // Both are deferred.
  Sql<void> submit_statements(const Context& context, std::size_t from, std::size_t end, Waiting& waiting,
                              const RunOptions& waits);
  Sql<void> warn_of_hidden_rows(const Context& context, std::size_t index, const RunOptions& waits);

  // ---- steps/non_transactional.cpp
  ApplyResult apply_non_transactional(const Context& context);
  // REQUIRES: the step lock, if `fenced`.
  ApplyResult run_outside(const Context& context, bool fenced);
  // `finished` is the number of statements known to be committed.
  std::expected<void, Refused> run_remaining_statements(const Context& context, std::size_t from,
                                                        std::size_t& finished);
  // One statement, or one transaction of the file, with retries.
  std::expected<void, Refused> run_unit(const Context& context, std::size_t index, std::size_t end);
  // One attempt at it. The first removes or completes what an earlier run has left of the statement.
  std::expected<void, Refused> run_alone(const Context& context, std::size_t index, const RunOptions& waits);
  std::expected<void, Refused> run_together(const Context& context, std::size_t from, std::size_t end, Waiting& waiting,
                                            const RunOptions& waits);
  Sql<void> without_invalid_indexes(const Context& context, Recovery& recovery, const Analysis& analysis);
  ApplyResult record_failed(const Context& context, Guard guard, const Refused& refused, std::size_t finished);

  // ---- steps/backfill.cpp
  class BackfillStep;
  ApplyResult apply_keyed_backfill(const Context& context);
  ApplyResult apply_paged_backfill(const Context& context, std::size_t index, const Backfill& backfill);

  // ---- backfill/loop.h
  class BackfillLoop;

  // ---- backfill/worker.cpp
  // nullopt: it is not available to this worker.
  Sql<std::optional<BackfillRecord>> claim_backfill(const BackfillWork& work, const BackfillRecord& seen);
  ApplyResult complete_backfill(const Context& context, const BackfillRecord& record, Duration took);

  // ---- steps/validation.cpp
  Sql<void> submit_settings(const PlannedStep& step, std::size_t end, const RunOptions& waits);
  // Runs generated SQL for statement `index` in one transaction, under the settings that precede that statement. The
  // last of `statements` takes the strongest lock.
  Ended run_on_behalf(const Context& context, std::size_t index, const std::vector<std::string>& statements, Left left);
  // nullopt: the constraint is in place and valid. After a failure it has been dropped, or the message says how to.
  Ended validate(const Context& context, std::size_t index, const Validation& validation);
  ApplyResult apply_validation(const Context& context, std::size_t index, const Validation& validation);

  // ---- steps/legacy_swap.cpp
  // Runs the step as written, after verifying any unverified column swaps in it.
  ApplyResult apply_with_verified_swaps(const Context& context);

  // What the transactions of the running step share.
  struct StepState {
    std::optional<Query> same_server;  // required by each of them
    std::optional<Query> reached;      // likewise
    std::set<std::string> warnings;
    // Of the last attempt:
    bool requires_pending = false;
    std::optional<Query> proof;  // that its commit has survived
  };
  // What a step needs to write another tool's history table. Each step checks on the server that it is current.
  struct Kept {
    std::string table;            // as the fence row names it; empty: none
    std::vector<StepId> applied;  // if there is one
    bool adopted = false;         // otherwise Syzygy has created it, and gives it up if it refuses a row
    bool wants_table = false;     // the database is new, and lacks TargetOptions::new_table
  };

  TargetOptions options_;
  std::unique_ptr<Driver> db_;
  Replicas replicas_;
  Ledger ledger_;
  BackfillTable backfills_;
  Identity here_;  // without what the fence row says
  StepState step_;
  std::optional<Kept> kept_;  // as of the last snapshot and the steps since
  bool unwatched_told_ = false;
  bool break_glass_ = false;  // a break-glass run is active, and this session holds the step lock
};

template <class T>
Result<T> GuardedTarget::reading(std::string_view doing, const std::function<Sql<T>()>& call) {
  bool fresh = !db_->connected();
  Backoff backoff(options_.retry_delay_min, options_.retry_delay_max);
  for (int attempt = 1;; ++attempt) {
    if (auto connected = db_->connect(); !connected) return std::unexpected(connected.error());
    Sql<T> result = call();
    if (result) {
      if constexpr (std::is_void_v<T>) {
        return {};
      } else {
        return std::move(*result);
      }
    }
    db_->rollback();
    // An idle session may have died. In a break-glass run a new session would lack the lock, so settle() has to take it
    // again.
    if (result.error().kind == SqlError::Kind::kLost && !std::exchange(fresh, true) && !break_glass_) continue;
    // SQLite also blocks readers while a writer commits.
    if (result.error().kind == SqlError::Kind::kLockTimeout && attempt < options_.lock_attempts) {
      static_cast<void>(pause(backoff.next(), {}));
      continue;
    }
    return std::unexpected(to_error(result.error(), *db_, doing));
  }
}

}  // namespace syzygy::migration
