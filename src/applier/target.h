// target.h - everything that touches a target database, behind one interface: history, fence, claims, and applying
// steps.
//
// A Target is one application's schema in one database (PostgreSQL or SQLite). Its fence row is where the protocol's
// damage would be: whoever holds a stale token can change nothing (src/round/PROTOCOL.md, "Fencing"). The order for a
// run is prepare() - snapshot() - [gather] - claim() - compare() (compare.h) - apply_step() for each - and settle()
// whenever apply_step() said Lost.
//
// Threads: a Target belongs to one thread at a time; cancellation comes in as a std::stop_token, from any thread.
// Nothing (no transaction, no lock) is held between two calls, except during a break-glass run. Failure: an Error means
// that the database could not be reached or refuses (exit 66), and that the call changed nothing; what can happen to a
// running step is a value of ApplyResult. No message ever holds a password.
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

#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "base/time.h"
#include "db/options.h"
#include "db/types.h"
#include "history/records.h"
#include "migration/plan/plan.h"

namespace syzygy::migration {

enum class BlockedPolicy : std::uint8_t { kWait, kTerminate };

// ---- what is heard on the way

struct Progress {
  enum class Kind : std::uint8_t {
    kStatement,     // about to run statement `index` of `total`
    kLockTimeout,   // a lock was not given; the transaction was rolled back and is tried again (`attempt`)
    kBlocked,       // waiting for `blocker`
    kTerminated,    // policy terminate: that session was told to end
    kNotice,        // the database said something (RAISE NOTICE)
    kIndexDropped,  // an INVALID index of an earlier build was dropped, to be built anew
    kReconnecting,  // the connection is lost; trying again
    kWaiting,       // a statement runs, or the server does not answer at all: `text` says which
    kWorking,       // how far a statement has come, or who waits: more often than anybody wants to read in a log
    kGaveWay,       // a statement was stopped for those behind it, and its transaction rolled back; it is tried again
    kWarning,       // a protection is unavailable, or a statement may not do what it says; not for the daemon
  };
  Kind kind = Kind::kStatement;
  std::string text;  // one line for people
  int index = 0;     // 1-based
  int total = 0;
  int attempt = 0;
  std::optional<Blocker> blocker;
  Duration retry_in{0};  // until the next attempt; 0: none is scheduled
  Duration waited{0};    // for locks, over all attempts at this step
};

using OnProgress = std::function<void(const Progress&)>;  // called on the calling thread, notices included

// ---- what comes of it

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
  Snapshot snapshot;
  ClaimRow previous;
};
struct ClaimRefused {
  ClaimRow row;  // its token is not below ours, or equals it in another incarnation's hands
};
// wait_max is over. `committed`: the token stands already (nobody below it can start anything), but a step outside a
// transaction is still running.
struct ClaimBlocked {
  Blocker blocker;
  bool committed = false;
};
struct ClaimCancelled {
  bool committed = false;
};
using ClaimResult = std::variant<Claimed, ClaimRefused, ClaimBlocked, ClaimCancelled, Error>;

// In the history, committed. `outcome_written`: this was the last step, and SUCCEEDED stands in the target.
struct Applied {
  Duration took{0};
  bool outcome_written = false;
};
// The history is not what the plan says (an up that is applied already, a down that is not; a step outside a
// transaction that another run has begun, and nobody knows how far it came): nothing was done.
struct Changed {
  std::string detail;
};
// Another claim holds the fence. Nothing of this step took effect, except where `after_effect`: an unfenced step
// outside a transaction had run before it was seen.
struct FencedOut {
  Token by;
  bool after_effect = false;
};
// The database refused a statement. Of an atomic step nothing is left; of another, what ran before `line` stays.
struct StepFailed {
  std::string file;
  std::size_t line = 0;
  std::string statement;
  std::string words;      // the database's own
  std::string sql_state;  // "" for SQLite
  bool nothing_left = true;
  bool unfinished = false;  // a part of a statement was committed, and nobody knows how much: its mark stands
  std::string message;      // all of it, for people: what happened, where, what stays, what to do next
};
// The connection is gone and what became of the step is not known: call settle().
struct Lost {
  Error error;
};
// Stopped by the token. Rolled back, and the session has ended (or: the statement outside a transaction has).
struct Cancelled {
  bool nothing_left = true;
};
using ApplyResult = std::variant<Applied, Changed, FencedOut, StepFailed, Lost, Cancelled>;

struct ApplyOptions {
  bool last = false;  // writes SUCCEEDED for the round, in the step's own transaction
  // The plan's step before this one. If a failover has lost it, the result is Changed. Each step checks one
  // predecessor, which has checked its own.
  std::optional<Step> predecessor = std::nullopt;
};

// After Lost: what became of the step. The fence row (and the step lock) was held again for a moment, so the old
// session is gone.
struct Settled {
  enum class What : std::uint8_t {
    kApplied,     // in the history
    kNotApplied,  // nothing of it is there
    kBegun,       // a step outside a transaction: begun, not finished, and nobody can tell how far it came
    kFencedOut,   // somebody else claimed meanwhile: claim.token in the snapshot
  };
  What what = What::kNotApplied;
  Snapshot snapshot;
};
struct SettleCancelled {};
using SettleResult = std::variant<Settled, SettleCancelled, Error>;

struct BreakGlass {
  IncarnationId incarnation;
  RoundId round;  // minted for this run
  std::string who;
  std::string reason;
  bool attest_stopped = false;     // the operator says that the unfenced run before has ended
  Duration unfenced_wait{70'000};  // otherwise: its lease + lock delay
  BlockedPolicy policy = BlockedPolicy::kWait;
  Duration wait_max{std::chrono::hours{24 * 365}};
};

inline constexpr std::uint64_t kBreakGlassLeap = std::uint64_t{1} << 20;

struct BreakGlassStarted {
  Token token;
  Snapshot snapshot;
};
using BreakGlassResult = std::variant<BreakGlassStarted, ClaimBlocked, ClaimCancelled, Error>;

struct Adoption {
  std::vector<StepId> adopted;
  std::vector<StepId> reverted;  // a kept table said so, since the other tool had gone back
  std::string from;              // "golang-migrate's schema_migrations", or "--at 0040"
  bool kept = false;             // theirs is written together with ours from now on
};

// The part of a Target that the applier's loop uses (applier.h).
class StepTarget {
 public:
  virtual ~StepTarget() = default;

  // REQUIRES: a completed claim with run.token and run.incarnation.
  virtual ApplyResult apply_step(const RunInfo& run, const PlannedStep& step, const ApplyOptions& options,
                                 const OnProgress& progress, std::stop_token stop) = 0;

  // Reconnects for as long as it takes (`wait_max`), waits for the old session to be gone, and reads the truth.
  virtual SettleResult settle(const RunInfo& run, const Step& step, Duration wait_max, const OnProgress& progress,
                              std::stop_token stop) = 0;
};

class Target : public StepTarget {
 public:
  // For messages: "PostgreSQL orders at db.example:5432", "SQLite /srv/app.db". No secret.
  [[nodiscard]] virtual std::string describe() const = 0;

  virtual Result<Identity> identity() = 0;
  // The same without reading the fence row again: `seen` is the snapshot that was read just now.
  virtual Result<Identity> identity(const Snapshot& seen) = 0;

  // Can a step outside a transaction be fenced here? False through a pooler, with the reason.
  struct Fencing {
    bool outside_transaction = true;
    std::string why_not;
  };
  virtual Result<Fencing> fencing() = 0;

  // Creates, or brings up to date, what we keep in the target. Safe however many do it at once; does nothing where it
  // stands already. Never called by what only plans.
  virtual Result<void> prepare() = 0;

  // Reads; also where nothing was prepared, and with a role that may only read. Never writes, never creates a file.
  virtual Result<Snapshot> snapshot(const RoundId& round = {}) = 0;
  virtual Result<std::vector<HistoryEntry>> history() = 0;
  virtual Result<std::vector<AuditEntry>> audit() = 0;

  // The fence row bears options.target from now on, where it bore none. Call it once the daemon has accepted that name
  // for this database; claims do it, too. Error TARGET_NAME_DIFFERS: it bears another one.
  virtual Result<void> bind() = 0;
  // An operator's word: it bears options.target, whatever it bore. REQUIRES: prepare(). Gives the name that stood.
  virtual Result<std::string> rebind(std::string_view who, std::string_view reason) = 0;

  // Takes the fence. REQUIRES: prepare(). An Error TARGET_NAME_DIFFERS means that the row bears another target's name.
  // Polls, never blocks; each wait is told to `progress`. A connection that breaks on the way is made anew and the
  // claim repeated: with the same token and incarnation that is safe.
  virtual ClaimResult claim(const ClaimRequest& request, const OnProgress& progress, std::stop_token stop) = 0;

  // Waits until each of options.replicas has replayed what the primary has now, for at most options.lock_patience.
  // Error: REPLICA_BEHIND.
  virtual Result<void> await_replicas(const OnProgress& progress, std::stop_token stop) = 0;

  // The unfenced run under this claim has ended, and is seen to have. False: the claim is not ours any more.
  virtual Result<bool> mark_ended(Token token, const IncarnationId& incarnation) = 0;

  // While the run lasts every other claim waits, "blocked by a break-glass run". Steps are applied by apply_step() with
  // the token from BreakGlassStarted. Where the connection is lost, the run is over.
  virtual BreakGlassResult break_glass_begin(const BreakGlass& request, const OnProgress& progress,
                                             std::stop_token stop) = 0;
  virtual Result<void> break_glass_end() = 0;

  // Takes over what another tool applied: from its table, or (`at`) everything of `directory` up to that id. Where its
  // table is kept and the tool has run since, what it did meanwhile; where `at` is a step outside a transaction whose
  // end nobody knew, that one step, up or down; else refuses where our own history is not empty.
  // From an adoption that agrees with its table on, that table is written together with ours. Errors: FOREIGN_DIRTY,
  // FOREIGN_UNKNOWN_VERSION, NOTHING_TO_ADOPT, HISTORY_NOT_EMPTY, STEP_UNKNOWN, STEP_RUNS.
  virtual Result<Adoption> adopt(const std::vector<KnownStep>& directory, const std::optional<StepId>& at,
                                 std::string_view who) = 0;
  // The file of an applied step was changed, and that is well. Gives the checksum that stood. Errors: STEP_UNKNOWN.
  virtual Result<std::string> accept(const StepId& step, const std::string& content, std::string_view who,
                                     std::string_view reason) = 0;

  // An operator has looked at what steps outside a transaction left, of which nobody knew how far they came: they may
  // run again. Audited; the marks stay, as ended, until the steps are begun anew. settle_begun: those that the claimed
  // round began, and those of `steps` whoever began them; gives the marks as they stood. REQUIRES: a completed claim.
  // Error: CLAIM_LOST.
  virtual Result<std::vector<BegunStep>> settle_begun(const RunInfo& run, const std::vector<StepId>& steps,
                                                      std::string_view reason) = 0;
  // The same without a claim, for when there is no daemon. Errors: STEP_NOT_BEGUN, STEP_RUNS.
  virtual Result<BegunStep> repair(const StepId& step, std::string_view who, std::string_view reason) = 0;
  // An operator has verified that such a step is complete: replaces its mark with its history row, audited. `last` is
  // as in ApplyOptions. If run.incarnation is set, the claim must be this run's. Errors: CLAIM_LOST, STEP_NOT_BEGUN,
  // STEP_RUNS.
  virtual Result<void> record_begun(const RunInfo& run, const Step& step, bool last, std::string_view reason) = 0;

  // Environment for a wrapped tool: the names of round and token, and the session settings (not through a pooler, which
  // would refuse them). `pgoptions` is the value that the environment has now.
  virtual Result<std::vector<std::pair<std::string, std::string>>> exec_environment(const RunInfo& run,
                                                                                    std::string_view pgoptions) = 0;
  virtual Result<SessionsLeft> sessions_of(const RunInfo& run) = 0;
  // Looks, terminates, looks again, until none is left or `wait_max` is over.
  virtual Result<SessionsLeft> end_sessions_of(const RunInfo& run, Duration wait_max) = 0;

  // Errors of the three: GUARD_NOT_POSSIBLE (not PostgreSQL), GUARD_NEEDS_SUPERUSER (kPermissionDenied).
  virtual Result<DdlGuard> ddl_guard() = 0;
  // Replaces the one that stands. Audited, as its removal is. REQUIRES: prepare().
  virtual Result<void> install_ddl_guard(const DdlGuard& guard, std::string_view who, std::string_view reason) = 0;
  // False: there was none.
  virtual Result<bool> remove_ddl_guard(std::string_view who, std::string_view reason) = 0;
  // What install_ddl_guard() runs, for a superuser to run by hand.
  virtual Result<std::string> ddl_guard_script(const DdlGuard& guard) = 0;

  // Rights, pooler, clock, version, other tools' tables: what usually goes wrong.
  virtual std::vector<Finding> diagnose() = 0;
};

// postgresql://…, sqlite:///absolute/path, and what other tools write for them (address/). Connects (SQLite: opens,
// where the file exists), so an Error is what exit 66 says. Errors: DATABASE_URL_INVALID (kInvalidArgument),
// DATABASE_UNREACHABLE (kUnavailable), DATABASE_REFUSED (kPermissionDenied).
Result<std::unique_ptr<Target>> open_target(const std::string& url, const TargetOptions& options = {});

// As Target::diagnose(), also where the database cannot be opened.
std::vector<Finding> diagnose_target(const std::string& url, const TargetOptions& options = {});

// The error that `migrate` gives, with the command that adopts: another tool's history stands and ours is empty, or its
// table is kept and (seen only where the directory is given) the tool has run since. nullopt: nothing to adopt.
std::optional<Error> refuses_unadopted(const Snapshot& snapshot, const std::vector<KnownStep>& directory = {});

// SCHEMA_DIFFERS, if the history describes another schema than the one that this connection would migrate.
std::optional<Error> refuses_other_schema(const std::string& place, const TargetOptions& options,
                                          const Snapshot& snapshot);

// What stands in the way of a step: who began it, that nobody knows how far it came, and what to do.
std::string left_unfinished(const BegunStep& mark);

// "golang-migrate's public.schema_migrations stays at 3: ...", where a kept table cannot say what is applied; else "".
std::string kept_table_stays(const Snapshot& snapshot);

// Two names for one application in one database: TARGET_NAME_DIFFERS, naming both and the ways out; nullopt where
// `bears` is that name, or none yet, or no name was given. `place` is Target::describe().
std::optional<Error> refuses_other_name(const std::string& place, const TargetOptions& options,
                                        const std::string& bears);

}  // namespace syzygy::migration
