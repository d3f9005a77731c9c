// target.h - the interface to a target database: history, fence, claims, and applying steps.
//
// A Target is one application's schema in one database (PostgreSQL or SQLite). Its fence row keeps a process with a
// stale token from changing anything (src/coordinator/round/PROTOCOL.md, "Fencing"). A run calls prepare(), snapshot(),
// then after its election claim(), compare() (compare.h) and apply_step() for each step. It calls settle() whenever
// apply_step() returns Lost.
//
// A Target belongs to one thread at a time; any thread may cancel a call through its std::stop_token. No transaction or
// lock is held between calls, except during a break-glass run. An Error means that the database is unreachable or
// rejected the call (exit 66), and that nothing changed. The results of a step are values of ApplyResult. No message
// contains a password.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/coded_message.h"
#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "base/time.h"
#include "db/change_options.h"
#include "db/options.h"
#include "db/types.h"
#include "history/record_ahead.h"
#include "history/records.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/plan.h"
#include "migration/sql/generated/moved_columns.h"

namespace syzygy::applier {

enum class BlockedPolicy : std::uint8_t { kWait, kTerminate };

// ---- progress

struct Progress {
  enum class Kind : std::uint8_t {
    kStatement,     // about to run statement `index` of `total`
    kLockTimeout,   // a lock timed out; the transaction was rolled back and is retried (`attempt`)
    kBlocked,       // waiting for `blocker`
    kTerminated,    // BlockedPolicy::kTerminate was applied to `blocker`
    kNotice,        // a notice, usually from the database (RAISE NOTICE)
    kIndexDropped,  // an INVALID index of an earlier build was dropped, to be rebuilt
    kReconnecting,  // the connection is lost; trying again
    kWaiting,       // a statement is still running, or the server does not answer
    kWorking,       // a statement's progress and blockers; too frequent for a log
    kYielded,       // a statement yielded to the sessions that it blocked; it is rolled back and retried
    kWarning,       // a protection is unavailable, or a statement may not do what it says; not for the daemon
    kBackfill,      // the state of `backfill`; `text` is empty unless it belongs in a log
  };
  Kind kind = Kind::kStatement;
  std::string text;         // one line, for display
  CodedMessage coded = {};  // the same for the daemon; empty: the text may contain row data, or is only for the log
  int index = 0;            // 1-based
  int total = 0;
  int attempt = 0;
  std::optional<db::Blocker> blocker;
  Duration retry_in{0};                               // until the next attempt; 0: none is scheduled
  Duration waited{0};                                 // for locks, over all attempts at this step
  const history::BackfillRecord* backfill = nullptr;  // of kBackfill; valid during the call
};

using OnProgress = std::function<void(const Progress&)>;  // called on the calling thread, notices included

// ---- requests and results

struct ClaimRequest {
  Token token;
  IncarnationId incarnation;
  RoundId round;
  bool fenced = true;
  BlockedPolicy policy = BlockedPolicy::kWait;
  Duration wait_max{std::chrono::hours{24 * 365}};  // for whatever blocks it
};

// Complete: the token is committed and no holder of the step lock is left. `previous` is the claim before this one,
// also when this is a retry; the snapshot was read afterwards, with the outcome of the claimed round.
struct Claimed {
  history::Snapshot snapshot;
  history::ClaimRow previous;
};
struct ClaimRefused {
  history::ClaimRow row;  // has a higher token, or the same one for another incarnation
};
// wait_max has passed. `committed`: the token is committed, so older tokens can start nothing, but a non-transactional
// step is still running.
struct ClaimBlocked {
  db::Blocker blocker;
  bool committed = false;
};
struct ClaimCancelled {
  bool committed = false;
};
using ClaimResult = std::variant<Claimed, ClaimRefused, ClaimBlocked, ClaimCancelled, Error>;

// The step is committed to the history. `outcome_written`: it was the last, and the target records SUCCEEDED.
struct Applied {
  Duration took{0};
  bool outcome_written = false;
};
// The history does not match the plan, and nothing was done: an up is already applied, a down's migration is not, or
// another run left the step with an unknown outcome.
struct Changed {
  std::string detail;
};
// Another claim holds the fence. The step had no effect, unless `after_effect`: an unfenced non-transactional step ran
// before the claim was noticed.
struct FencedOut {
  Token by;
  bool after_effect = false;
};
// The database rejected a statement. An atomic step is rolled back; in any other, the statements before `line` remain.
struct StepFailed {
  std::string file;
  std::size_t line = 0;
  std::string statement;
  std::string cause;      // the database's message
  std::string sql_state;  // "" for SQLite
  bool nothing_left = true;
  bool unfinished = false;  // a statement committed an unknown part of its work; the step's mark remains
  bool exists = false;      // the statement of an up step creates something that exists already
  std::string message;      // for display: what happened, where, what remains, and what to do
  std::string report;       // if `unfinished`: the message for the daemon, without options.command_flags
  CodedMessage coded;       // `cause` for the daemon
  std::string unkept = {};  // as in db::SqlError
};
// The connection was lost, and the step's outcome is unknown. Call settle().
struct Lost {
  Error error;
};
// Cancelled through the stop token. The transaction was rolled back and the session has ended; outside a transaction,
// the statement has ended.
struct Cancelled {
  bool nothing_left = true;
};
using ApplyResult = std::variant<Applied, Changed, FencedOut, StepFailed, Lost, Cancelled>;

enum class KeepMode : std::uint8_t {
  kOff,
  kCopy,   // what the step destroys is copied first
  kErase,  // the migration wants no copy to exist
};

struct KeepOptions {
  KeepMode mode = KeepMode::kOff;
  std::vector<migration::MovedColumn> moved = {};  // by the earlier steps of its migration
  db::ChangeOptions changes = {};
};

struct ApplyOptions {
  bool last = false;  // writes SUCCEEDED for the round, in the step's own transaction
  // The plan's step before this one. If a failover has lost it, the result is Changed. Each step checks one
  // predecessor, which has checked its own.
  std::optional<Step> predecessor = std::nullopt;
  bool allows_filtered_rows = false;  // otherwise a statement fails if row-level security would filter its rows
  KeepOptions keep = {};
  // Asked after copying, which may have taken long, with no transaction open. If false, the result is Cancelled.
  std::function<bool()> may_start = {};
};

struct CopyWarning {
  std::string text;
  std::string advice;
  bool is_certain = false;  // otherwise it rests on an estimate
};

// The outcome of a step after Lost. The fence row and the step lock could be taken again, so the old session has ended.
struct Settled {
  enum class What : std::uint8_t {
    kApplied,     // in the history
    kNotApplied,  // it left no changes
    kBegun,       // a non-transactional step was started, and its outcome is unknown
    kFencedOut,   // another process has claimed: see claim.token in the snapshot
  };
  What what = What::kNotApplied;
  history::Snapshot snapshot;
};
struct SettleCancelled {};
using SettleResult = std::variant<Settled, SettleCancelled, Error>;

struct BreakGlass {
  IncarnationId incarnation;
  RoundId round;  // generated for this run
  std::string who;
  std::string reason;
  bool attest_stopped = false;     // the operator attests that the previous unfenced run has ended
  Duration unfenced_wait{70'000};  // otherwise: its lease + lock delay
  BlockedPolicy policy = BlockedPolicy::kWait;
  Duration wait_max{std::chrono::hours{24 * 365}};
  // `migrate --local`: not audited, and refused as by refuse_coordinated(). `round` begins with kLocalRoundPrefix.
  bool local = false;
};

inline constexpr std::uint64_t kBreakGlassLeap = std::uint64_t{1} << 20;

struct BreakGlassStarted {
  Token token;
  history::Snapshot snapshot;
};
using BreakGlassResult = std::variant<BreakGlassStarted, ClaimBlocked, ClaimCancelled, Error>;

struct Adoption {
  std::vector<StepId> adopted;
  std::vector<StepId> reverted;  // by the other tool, according to its table
  std::string from;              // "golang-migrate's schema_migrations", or "--at 0040"
  bool kept = false;             // the other tool's table is kept in sync from now on
};

// One turn of a worker at a queued backfill.
struct BackfillWork {
  StepId id;
  IncarnationId incarnation;
  std::string who;
  Duration time_max = Duration::max();             // checked between batches
  std::vector<history::KnownStep> directory = {};  // needed only while another tool's table is kept
  // These replace the mode and the limit of a backfill that was queued with keep_changed.
  std::optional<db::KeepChanged> keep_changed = std::nullopt;
  std::optional<std::uint64_t> copy_bytes_max = std::nullopt;
};

enum class BackfillEnd : std::uint8_t {
  kComplete,
  kUnavailable,  // it is paused, another worker has it, or the server has lost its last batches; try again later
  kCancelled,    // by an operator
  kStopped,      // by time_max or the stop token
};

struct BackfillDecision {
  history::BackfillControl control = history::BackfillControl::kRun;
  bool accept_edit = false;  // see IncompleteBackfill::edit_accepted
  std::string who;
  std::string reason;
};

// The instances of one release in one region that no daemon has accepted (release_lock.h).
struct ShownRelease {
  std::string id;  // the same whichever of them holds the lock
  std::string region;
  std::string release;
  std::string connection;  // of the holder, for messages
};

// The part of a Target that the applier's loop uses (applier.h).
class StepTarget {
 public:
  virtual ~StepTarget() = default;

  // REQUIRES: a completed claim with run.token and run.incarnation.
  virtual ApplyResult apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                 const ApplyOptions& options, const OnProgress& progress, std::stop_token stop) = 0;

  // Reconnects, waits for the old session to end, and reads the step's outcome, all within `wait_max`.
  virtual SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max,
                              const OnProgress& progress, std::stop_token stop) = 0;

  // False from the query that has lost the connection until the target reconnects. Sends nothing.
  [[nodiscard]] virtual bool is_connected() = 0;

  // Whether a release that lacks this pending step would at most be slower after it (index_steps.h).
  virtual bool is_unnoticed(const migration::PlannedStep& /*step*/) { return false; }
};

// The application's copies after Target::tidy_copies(). Each is true if it is not known.
struct CopiesLeft {
  bool may_exist = true;
  bool may_have_expired = true;
};

class Confinement;  // confinement.h
class StepCounter;  // counting/step_counter.h

class Target : public StepTarget {
 public:
  // For messages: "PostgreSQL orders at db.example:5432", "SQLite /srv/app.db". No secret.
  [[nodiscard]] virtual std::string describe() const = 0;

  virtual Result<db::Identity> identity() = 0;
  // The same, with the fence row taken from `seen`, a snapshot that was just read.
  virtual Result<db::Identity> identity(const history::Snapshot& seen) = 0;

  // Whether non-transactional steps can be fenced, which a pooler prevents.
  struct Fencing {
    bool outside_transaction = true;
    std::string why_not;
  };
  virtual Result<Fencing> fencing() = 0;

  // Creates or upgrades Syzygy's tables. Idempotent, and safe to call concurrently. Commands that only plan never call
  // it.
  virtual Result<void> prepare() = 0;

  // Works before prepare() and with a read-only role. Never changes data or creates a file.
  virtual Result<history::Snapshot> snapshot(const RoundId& round = {}) = 0;
  virtual Result<std::vector<history::HistoryEntry>> history() = 0;
  virtual Result<std::vector<history::AuditEntry>> audit() = 0;
  // The newest entries of history/deployment_record.h, oldest first. audit() leaves them out.
  virtual Result<std::vector<history::AuditEntry>> deployments() = 0;
  // Needs no claim, because a release may have nothing to apply. REQUIRES: prepare().
  virtual Result<void> record_deployment(const history::AuditEntry& entry) = 0;
  // Those of options.target. nullopt if this server cannot have them: it is a standby, or not PostgreSQL.
  virtual Result<std::optional<std::vector<ShownRelease>>> shown_releases() = 0;
  // For PlanRequest::definitions.
  virtual Result<migration::DependencyGraph> definitions() = 0;
  // The schema of a migration's unqualified objects; "" if none in the search path exists.
  virtual Result<std::string> default_schema() = 0;
  // Whether the table has a row or, if a column is given, a value in that column. False if either does not exist, and
  // true if row-level security may hide one. PostgreSQL only.
  virtual Result<bool> holds_data(const migration::ObjectName& table, const std::string& column) = 0;

  // The history has only checksums. A local run notes more about the up steps that it is about to apply, for `redo`.
  // REQUIRES: prepare().
  virtual Result<void> note_local_steps(const std::vector<migration::PlannedStep>& steps) = 0;
  // nullopt: no local run has noted that text.
  virtual Result<std::optional<migration::AppliedFile>> local_step(const migration::AppliedStep& step) = 0;

  // Records options.target in the fence row if it has no name yet. Call it once the daemon has accepted that name for
  // this database; claims do it too. Error TARGET_NAME_DIFFERS: the row has another name.
  virtual Result<void> bind() = 0;
  // Replaces the name in the fence row with options.target, and returns the previous one. REQUIRES: prepare().
  virtual Result<std::string> rebind(std::string_view who, std::string_view reason) = 0;

  // See Snapshot::tables_unrecorded. The last step of a run does this too. REQUIRES: a snapshot without `other_schema`.
  virtual Result<void> record_tables(std::string_view who) = 0;

  // Takes the fence. Polls instead of blocking, and reports each wait to `progress`. After a lost connection it
  // reconnects and repeats the claim, which is safe with the same token and incarnation. REQUIRES: prepare(). Error
  // TARGET_NAME_DIFFERS: the row has another target's name.
  virtual ClaimResult claim(const ClaimRequest& request, const OnProgress& progress, std::stop_token stop) = 0;

  // Waits until each of options.replicas has replayed what the primary has now, for at most options.lock_patience.
  // Error: REPLICA_BEHIND.
  virtual Result<void> await_replicas(const OnProgress& progress, std::stop_token stop) = 0;

  // Records that the unfenced run under this claim has ended. False: another claim has replaced it.
  virtual Result<bool> mark_ended(Token token, const IncarnationId& incarnation) = 0;

  // Error COORDINATED: a daemon coordinates an application in this database. Only reads.
  virtual Result<void> refuse_coordinated() = 0;
  // Every other claim waits until the run ends. Apply its steps with apply_step() and the token from BreakGlassStarted.
  // A lost connection ends the run.
  virtual BreakGlassResult break_glass_begin(const BreakGlass& request, const OnProgress& progress,
                                             std::stop_token stop) = 0;
  virtual Result<void> break_glass_end() = 0;

  // Imports what another tool has applied: from its table, or with `at`, all of `directory` up to that id. If the
  // import agrees with the table, the table is kept in sync from then on. If Syzygy's history is not empty, it imports
  // only what the tool has done to a kept table since, or the interrupted non-transactional step (up or down) that `at`
  // names. If the schema was restored (OtherSchema), it records the steps that were applied after `at` as reverted.
  // Errors: FOREIGN_DIRTY, FOREIGN_UNKNOWN_VERSION, NOTHING_TO_ADOPT, HISTORY_NOT_EMPTY, STEP_UNKNOWN, STEP_RUNS.
  virtual Result<Adoption> adopt(const std::vector<history::KnownStep>& directory, const std::optional<StepId>& at,
                                 std::string_view who) = 0;
  // Updates the stored checksum of an applied step, and returns the previous one. Error: STEP_UNKNOWN.
  virtual Result<std::string> accept(const StepId& step, const std::string& content, std::string_view who,
                                     std::string_view reason) = 0;
  // The same for a migration that ran in steps. Also updates its row in a kept table. Errors: HISTORY_CHANGED, if the
  // history no longer has StepsCorrection::was; STEP_UNFINISHED, STEP_RUNS.
  virtual Result<void> correct_steps(const migration::StepsCorrection& correction,
                                     const std::vector<history::KnownStep>& directory, std::string_view who,
                                     std::string_view reason) = 0;

  // Lets interrupted non-transactional steps run again, after an operator has inspected them: those that the claimed
  // round started, and `steps` from any round. Audited. Their marks remain, as ended, until the steps restart. Returns
  // the marks as they were. REQUIRES: a completed claim. Error: CLAIM_LOST.
  virtual Result<std::vector<history::BegunStep>> settle_begun(const history::RunInfo& run,
                                                               const std::vector<StepId>& steps,
                                                               std::string_view reason) = 0;
  // The same without a claim, for when there is no daemon. Errors: STEP_NOT_BEGUN, STEP_RUNS.
  virtual Result<history::BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason) = 0;
  // An operator has undone what a failed or interrupted step committed: removes its mark, audited. Errors:
  // STEP_NOT_BEGUN, STEP_RUNS.
  virtual Result<void> forget_begun(const StepId& step, std::string_view who, std::string_view reason) = 0;
  // An operator has verified that such a step is complete: replaces its mark with its history row, audited. `last` is
  // as in ApplyOptions. If run.incarnation is set, the claim must be this run's. Errors: CLAIM_LOST, STEP_NOT_BEGUN,
  // STEP_RUNS.
  virtual Result<void> record_begun(const history::RunInfo& run, const Step& step, bool last,
                                    std::string_view reason) = 0;
  // Records a pending up step as applied without running it, audited. Waits for a running step's transaction.
  // REQUIRES: prepare(). Errors: STEP_APPLIED, STEP_RUNS.
  virtual Result<void> mark_applied(const history::RunInfo& run, const Step& step, std::string_view reason) = 0;

  // Brings the captured or kept table to that goal, and returns what it changed.
  // It needs no claim, because a release may have nothing but a deferred step. Idempotent.
  virtual Result<history::ListingChange> record_ahead(const std::vector<history::KnownStep>& directory,
                                                      const history::ListingGoal& goal, const std::string& who) = 0;

  // The incomplete backfills and those that are in the history, in the order of their ids. Works like snapshot().
  virtual Result<std::vector<history::BackfillRecord>> backfills() = 0;
  // Pauses, resumes or cancels one, audited. When it returns, no batch that started earlier can commit. Error:
  // BACKFILL_UNKNOWN.
  virtual Result<void> control_backfill(const StepId& id, const BackfillDecision& decision) = 0;
  // Works on a queued backfill under the fence of its own row, without a claim, and writes its history row when it is
  // complete. Can be repeated after any result. Errors: BACKFILL_FAILED, BACKFILL_NEEDS_DIRECTORY, TARGET_NAME_DIFFERS;
  // after a lost connection, batches may have been committed.
  virtual Result<BackfillEnd> work_on_backfill(const BackfillWork& work, const OnProgress& progress,
                                               std::stop_token stop) = 0;

  // Keeps the steps within a tenant's schema. Null if the database has no schemas.
  virtual Confinement* confinement() { return nullptr; }
  // What the steps have done to the rows. Null if the database does not count them.
  virtual StepCounter* counter() { return nullptr; }
  // Whether the database is marked as a copy for `migrate --rehearse`. Costs no round trip.
  virtual bool is_rehearsal_copy() { return false; }

  // Whether the database may have copies of dropped data. Costs no round trip.
  virtual bool had_copies() = 0;
  // Removes the keeping triggers that earlier runs have left, and the grants on copies that their sources no longer
  // justify. A trigger that it cannot remove is reported as a warning.
  virtual CopiesLeft tidy_copies(const OnProgress& progress, const std::stop_token& stop) = 0;
  // Why the step could not keep its copies if it ran now. Only reads.
  virtual Result<std::vector<CopyWarning>> foresee_copies(const migration::PlannedStep& step,
                                                          const KeepOptions& keep) = 0;

  // Environment for a wrapped tool: the names of round and token, and the session settings (not through a pooler, which
  // would refuse them). `pgoptions` is the value that the environment has now.
  virtual Result<std::vector<std::pair<std::string, std::string>>> exec_environment(const history::RunInfo& run,
                                                                                    std::string_view pgoptions) = 0;
  virtual Result<db::SessionsLeft> sessions_of(const history::RunInfo& run) = 0;
  // Terminates them until none is left or `wait_max` has passed.
  virtual Result<db::SessionsLeft> end_sessions_of(const history::RunInfo& run, Duration wait_max) = 0;

  // Errors of the three: GUARD_NOT_POSSIBLE (not PostgreSQL), GUARD_NEEDS_SUPERUSER (kPermissionDenied).
  virtual Result<db::DdlGuard> ddl_guard() = 0;
  // Replaces any existing guard. Audited, as is its removal. REQUIRES: prepare().
  virtual Result<void> install_ddl_guard(const db::DdlGuard& guard, std::string_view who, std::string_view reason) = 0;
  // False: there was none.
  virtual Result<bool> remove_ddl_guard(std::string_view who, std::string_view reason) = 0;
  // What install_ddl_guard() runs, for a superuser to run by hand.
  virtual Result<std::string> ddl_guard_script(const db::DdlGuard& guard) = 0;

  // Checks the usual causes of failure: privileges, pooler, clock, version and other tools' tables.
  virtual std::vector<db::Finding> diagnose() = 0;
};

// Accepts postgresql://…, sqlite:///absolute/path and other tools' forms of them (address/). Connects, or opens an
// existing SQLite file. Errors (exit 66): DATABASE_URL_INVALID (kInvalidArgument), DATABASE_UNREACHABLE (kUnavailable),
// DATABASE_REFUSED (kPermissionDenied).
Result<std::unique_ptr<Target>> open_target(const std::string& url, const db::TargetOptions& options = {});

// As Target::diagnose(), even if the database cannot be opened.
std::vector<db::Finding> diagnose_target(const std::string& url, const db::TargetOptions& options = {});

// The error that asks for `history adopt`: another tool has a history and Syzygy's is empty, or the tool has changed a
// kept table (detected only with `directory`). nullopt: nothing to adopt.
std::optional<Error> refuses_unadopted(const history::Snapshot& snapshot,
                                       const std::vector<history::KnownStep>& directory = {},
                                       const migration::CommandFlags& flags = {});

// SCHEMA_DIFFERS, if the history describes another schema than the one that this connection would migrate.
// SCHEMA_EMPTIED, if the schema has lost all its tables, as after DROP SCHEMA. SCHEMA_RESTORED, if it has others.
std::optional<Error> refuses_other_schema(const std::string& place, const db::TargetOptions& options,
                                          const history::Snapshot& snapshot);

// The message for a step with an unknown outcome: which round started it, and what to do.
std::string left_unfinished(const history::BegunStep& mark, const migration::CommandFlags& flags = {});

// "golang-migrate's public.schema_migrations stays at 3 ..." if a kept table cannot represent the history; otherwise
// "".
std::string kept_table_stays(const history::Snapshot& snapshot);

// TARGET_NAME_DIFFERS, if `recorded_name` (the name in the fence row) and options.target are both set and differ.
// `place` is Target::describe().
std::optional<Error> refuses_other_name(const std::string& place, const db::TargetOptions& options,
                                        const std::string& recorded_name);

}  // namespace syzygy::applier
