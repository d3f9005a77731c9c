// guarded_target.h - the protocol's rules for a target database, written once for every kind of database (driver.h).
//
// Reading and preparing are in guarded_target.cpp, taking the fence in claim.cpp, running steps under it in apply.cpp,
// those outside a transaction in outside.cpp, backfills in backfill.cpp, validations in validation.cpp and
// legacy_swap.cpp, adopting and accepting in adopt.cpp, the guard of DDL in ddl_guard.cpp. Thread rules and failures as
// in target.h.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "applier/target.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "history/ledger.h"
#include "migration/rewrite/backfill.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {

inline constexpr const char* kStopped = "stopped";  // before a statement was sent

// What stays in the database of a step that failed.
enum class Left : std::uint8_t {
  kNothing,
  kSome,         // and the next run begins with the first statement
  kGoesOn,       // and the next run goes on behind it
  kNobodyKnows,  // a statement commits as it goes
};

// Is a statement stopped for those who wait behind it?
enum class GivesWay : std::uint8_t {
  kNever,
  kToThoseBehind,  // after --yield-after
  kWhileItWaits,   // for a lock itself, after --lock-timeout
};

class GuardedTarget final : public Target {
 public:
  GuardedTarget(std::unique_ptr<Driver> driver, TargetOptions options);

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
  ClaimResult claim(const ClaimRequest& request, const OnProgress& progress, std::stop_token stop) override;
  ApplyResult apply_step(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                         const OnProgress& progress, std::stop_token stop) override;
  SettleResult settle(const RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                      std::stop_token stop) override;
  Result<bool> mark_ended(Token token, const IncarnationId& incarnation) override;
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
  Result<BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason) override;
  Result<std::vector<std::pair<std::string, std::string>>> exec_environment(const RunInfo& run,
                                                                            std::string_view pgoptions) override;
  Result<SessionsLeft> sessions_of(const RunInfo& run) override;
  Result<SessionsLeft> end_sessions_of(const RunInfo& run, Duration wait_max) override;
  Result<DdlGuard> ddl_guard() override;
  Result<void> install_ddl_guard(const DdlGuard& guard, std::string_view who, std::string_view reason) override;
  Result<bool> remove_ddl_guard(std::string_view who, std::string_view reason) override;
  Result<std::string> ddl_guard_script(const DdlGuard& guard) override;
  std::vector<Finding> diagnose() override;

 private:
  Result<Identity> look_where();  // and keeps it for those who are in a transaction
  // Runs `script` and writes the audit row, in one transaction.
  Result<void> change_ddl_guard(const std::string& script, const AuditEntry& entry);

  // Runs `call` on a session; once more on a new one where an idle session turns out to have died meanwhile, and again
  // while a lock is not given. Only for calls that may be repeated.
  template <class T>
  Result<T> reading(std::string_view doing, const std::function<Sql<T>()>& call);
  Sql<Snapshot> read_snapshot(const RoundId& round);  // REQUIRES: a transaction
  Sql<Snapshot> read_history(const RoundId& round);   // all of it but `beginning`
  Sql<std::optional<Beginning>> read_beginning(const Snapshot& seen);
  Sql<void> write_settled(const BegunStep& mark, std::string_view who, std::string_view reason, Token token);
  Sql<Result<Adoption>> adopt_begun(const Snapshot& snap, const KnownStep& step, Direction direction,
                                    std::string_view who);
  Sql<Result<Adoption>> adopt_more(const Snapshot& snap, const std::vector<KnownStep>& directory,
                                   const std::optional<StepId>& at, std::string_view who);

  // ---- claim.cpp
  struct NotGiven {  // somebody is in the way; nothing is held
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
  void tell_blocked(const std::optional<Blocker>& blocker, BlockedPolicy policy, const OnProgress& progress,
                    std::string& told);

  // ---- apply.cpp
  struct Refused {  // by the database
    SqlError error;
    std::optional<std::size_t> statement;  // of the step; nullopt: ours, as `what` says
    std::string what;
    bool committed = false;   // part of an atomic step, against all that guards it
    bool unfinished = false;  // it has committed a part of itself
  };
  // A transaction's body that found a reason not to go on gives the result; nullopt: commit. It may run several times.
  using Ended = std::optional<ApplyResult>;
  using Body = std::function<std::expected<Ended, Refused>(int attempt)>;
  // What makes sure that nobody has overtaken us. Under a step lock no new session may take the place of a lost one.
  enum class Guard : std::uint8_t { kClaim, kClaimAndStepLock, kStepLock };
  struct CommitPoints {  // where a test may kill this process
    const char* before;
    const char* after;
  };
  // How a transaction, or a statement outside one, waits for its locks, over all its attempts.
  struct Waiting {
    Waiting(const TargetOptions& options, std::vector<TableLock> wanted);

    std::vector<TableLock> locks;  // to look for before it asks; empty: it asks as it comes
    bool reconnects = false;       // nothing that the session holds is needed while it looks
    Approach approach;
    Steady::time_point began = Steady::now();
    Duration wait;           // for a lock that others would wait behind
    Duration limit;          // what the server was told last
    bool own_limit = false;  // the migration has set another one
    int attempts = 0;        // that were refused a lock
    Duration endured{0};     // waiting, in all; without the time that statements ran
    Duration tell_at{0};     // of `endured`
    std::string told;        // the transaction that was named last
    Backoff in_queue;        // between attempts that hold others up
    Backoff in_passing;      // and between those that hardly do
  };
  // ---- lock_wait.cpp
  // Until nobody seems to be in the way of `waiting.locks`, which `statement`, or one behind it, is the first to take.
  // Nothing is open meanwhile.
  std::expected<void, Refused> wait_until_free(Waiting& waiting, const PlannedStep& step, std::size_t statement,
                                               const OnProgress& progress, const std::stop_token& stop);
  // Tells the server how long that statement may wait for a lock; `worked`: what its transaction has done until now.
  std::expected<void, Refused> limit_wait(Waiting& waiting, const PlannedStep& step, std::size_t index,
                                          Duration worked);
  static std::vector<TableLock> locks_of(const PlannedStep& step, std::size_t from, std::size_t end);
  static std::vector<TableLock> locks_outside(const PlannedStep& step, std::size_t index);
  [[nodiscard]] Duration pause_between_lines(const Waiting& waiting) const;
  [[nodiscard]] std::string time_left(const Waiting& waiting) const;
  [[nodiscard]] bool out_of_patience(const Waiting& waiting) const;
  // Waits before the next attempt. False: stopped, or it has waited for long enough.
  bool wait_for_lock(const Refused& refused, const PlannedStep& step, Waiting& waiting, const OnProgress& progress,
                     const std::stop_token& stop);
  static bool may_come_again(const Refused& refused);
  // Says so in its words.
  void end_of_patience(Refused& refused, const PlannedStep& step, const Waiting& waiting);
  std::optional<Blocker> holder(const Refused& refused, const PlannedStep& step);
  // Tells how far the statement is, whom it waits for, and who waits behind it.
  void look_beside(Driver::RunOptions& waits, const std::string& what, GivesWay gives_way, const OnProgress& progress);

  // ---- apply.cpp
  // Runs `body` in a transaction under the guard, again while a lock is not given. nullopt: committed. `left`: of the
  // step, where the transaction fails. `looked`: how it waits for the locks of the step's own statements.
  Ended in_transaction(const RunInfo& run, const PlannedStep& step, Guard guard, Left left, const CommitPoints& points,
                       const OnProgress& progress, const std::stop_token& stop, const Body& body,
                       Waiting* looked = nullptr);
  std::expected<Ended, Refused> one_attempt(const RunInfo& run, Guard guard, const CommitPoints& points, int attempt,
                                            const Driver::RunOptions& waits, const Body& body);
  ApplyResult apply_atomic(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                           const OnProgress& progress, const std::stop_token& stop);
  // ---- outside.cpp
  ApplyResult apply_outside(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                            const OnProgress& progress, const std::stop_token& stop);
  // REQUIRES: the step lock, where `fenced`.
  ApplyResult run_outside(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options, bool fenced,
                          const OnProgress& progress, const std::stop_token& stop);
  std::expected<void, Refused> without_invalid_indexes(const PlannedStep& step, std::size_t index,
                                                       const OnProgress& progress, const std::stop_token& stop);
  // One statement, once; what an earlier attempt at it has left is cleared away, or finished.
  std::expected<void, Refused> attempt_outside(const PlannedStep& step, std::size_t index, int attempt,
                                               GivesWay gives_way, const OnProgress& progress,
                                               const std::stop_token& stop);
  // From that one on. `finished`: so many stand for certain.
  std::expected<void, Refused> statements_outside(const RunInfo& run, const PlannedStep& step, std::size_t from,
                                                  const OnProgress& progress, const std::stop_token& stop,
                                                  std::size_t& finished);

  // ---- apply.cpp
  std::expected<void, Refused> run_statement(const PlannedStep& step, std::size_t index, int attempt,
                                             GivesWay gives_way, const OnProgress& progress,
                                             const std::stop_token& stop);

  // ---- backfill.cpp
  // In transactions that the fence's row guards, each with the place that it has reached: whoever has the claim goes on
  // there.
  ApplyResult apply_backfill(const RunInfo& run, const PlannedStep& step, std::size_t index, const Backfill& backfill,
                             const ApplyOptions& options, const OnProgress& progress, const std::stop_token& stop);

  // Records a step whose work is already committed.
  ApplyResult record_applied(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options, Duration took,
                             const OnProgress& progress);

  // ---- validation.cpp
  // SQL of ours that runs on behalf of the step's statement `index`, under the settings that precede that statement.
  struct StatementContext {
    const RunInfo& run;
    const PlannedStep& step;
    std::size_t index;
    const OnProgress& progress;
    const std::stop_token& stop;
  };
  Sql<void> run_settings(const PlannedStep& step, std::size_t end);
  // In one transaction. The last statement takes the strongest lock.
  Ended run_on_behalf(const StatementContext& context, const std::vector<std::string>& statements, Left left);
  // Nullopt: the constraint is in place and valid. After a failure it has been dropped, or the message says how to.
  Ended validate(const StatementContext& context, const Validation& validation);
  ApplyResult apply_validation(const StatementContext& context, const Validation& validation,
                               const ApplyOptions& options);

  // ---- legacy_swap.cpp
  // Runs the step as written, after verifying any unverified column swaps in it.
  ApplyResult apply_with_verified_swaps(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                        const OnProgress& progress, const std::stop_token& stop);

  // For a statement, or a COMMIT: stopped by `stop`, and told while it waits.
  Driver::RunOptions waits_of(const std::string& what, const OnProgress& progress, const std::stop_token& stop);
  Sql<Ended> check_history(const Step& step);
  // The history of a step, in two halves: before its statements, and after them. Gives the other tool's table that is
  // written, too.
  Sql<std::string> ready_to_write(const Step& step);
  Sql<void> write_done(const RunInfo& run, const Step& step, const ApplyOptions& options, const std::string& kept,
                       Duration took);
  // Both, in a transaction that has no other statements.
  Sql<void> write_end(const RunInfo& run, const Step& step, const ApplyOptions& options, Duration took);
  Sql<void> keep_foreign(const RunInfo& run, const Step& step, const std::string& kept_in, Duration took);
  ApplyResult result_of(const Refused& refused, const PlannedStep& step, Left left);

  TargetOptions options_;
  std::unique_ptr<Driver> db_;
  Ledger ledger_;
  Identity here_;             // without what the fence row says
  bool break_glass_ = false;  // a break-glass run is on, and this session holds the step lock
};

void tell(const OnProgress& progress, const Progress& said);
std::string one_shown_line(std::string_view statement);  // cut for messages
std::string in_words(Duration time);                     // "450 ms", "4 min 50 s"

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
    // A session that was idle may have died meanwhile. In a break-glass run a new one would be one without the lock:
    // settle() takes it again.
    if (result.error().kind == SqlError::Kind::kLost && !std::exchange(fresh, true) && !break_glass_) continue;
    // SQLite keeps readers out, too, while a writer commits.
    if (result.error().kind == SqlError::Kind::kLockTimeout && attempt < options_.lock_attempts) {
      static_cast<void>(pause(backoff.next(), {}));
      continue;
    }
    return std::unexpected(to_error(result.error(), *db_, doing));
  }
}

}  // namespace syzygy::migration
