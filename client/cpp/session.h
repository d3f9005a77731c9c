// session.h - one process's participation in a round, from computing its plan to learning the outcome.
//
// The caller drives it by calling next() in a loop and acting on each happening (event). The callbacks that use the
// caller's database run on that thread, inside next(). Background threads renew the lease and watch the target, also
// while the caller is applying steps. Any thread may use must_stop(), progress(), view() and fd(); everything else
// belongs to the caller's thread.
//
// Whatever the daemon does, every call returns by its bound, and the session ends with a definite result by its
// timeout. The timeout limits waiting only: it is suspended from Elected until the run is reported or declined.
//
// The sequence is: next() -> Changed, Diverged, ContactLost, ... -> Elected -> [claim in the target] confirm() ->
// PROCEED -> [run; begin_step(), progress(), must_stop()] -> report() -> next() -> Finished -> close(). A happening
// marked *Last* ends the session, and next() keeps returning it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/boot_clock.h"
#include "client/cpp/client.h"
#include "client/cpp/next_move.h"
#include "client/cpp/stop.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy {

// What the caller read in its target, in one snapshot. No plan: nothing is pending.
struct Pending {
  std::optional<v1::Plan> plan;
  std::optional<v1::Binding> binding;         // absent: the caller has no database
  std::optional<v1::Snapshot> snapshot;       // absent likewise
  bool checked = false;                       // the caller has verified that its opaque plan is pending
  std::optional<v1::Manifest> manifest = {};  // all migrations of the release; absent for a revert
};

// Whether the caller's database contains a plan that the daemon reports as applied.
struct Arrival {
  std::string missing;   // the first step that is not applied there; empty: none
  bool standby = false;  // the server is a standby, so the step may still arrive
};

enum class ReadCause {
  kFirst,    // before the first join
  kRegular,  // its round is still gathering (every `reread_every`, and on hints of a change)
  kAgain,    // its round was superseded, expired or is gone: it joins again
};

struct SessionOptions {
  TargetName target;
  PartyName party;
  IncarnationId incarnation;         // empty: random
  std::optional<v1::Quorum> quorum;  // absent: the target's pin
  Duration timeout{1'800'000};       // of waiting
  Duration lease{0};                 // 0: the daemon's default
  bool voter_only = false;
  bool fail_on_divergence = false;  // only shown to the others; the caller acts on Diverged
  bool again = false;
  Duration vote_for{0};  // not 0: record a vote, and end with kVoted unless this process must stay
  Duration hold{0};      // the release gate stays closed this long after the quorum and the last old instance's end
  std::string host;
  std::string client_version;
  std::string release;
  Duration reread_every{30'000};
  Duration leave_bound{2'000};  // for leaving, acknowledging a failure, and recording a visit
  // Reads what is pending now. An error ends the session (PendingFailed), except with kRegular, where it becomes
  // RereadFailed and the wait continues.
  std::function<Result<Pending>(ReadCause)> read_pending;
  // Verifies that the plan is applied in the caller's database before success is reported, because a backup may have
  // been restored since. If a step is missing, the session joins a new round. If unset (an opaque plan, no database),
  // the daemon is trusted.
  std::function<Result<Arrival>(const v1::Plan&)> look;
  Duration look_patience{15'000};  // how long to retry an unreachable database or a lagging standby
  bool unattended = false;         // the release gate stays closed while it cannot see the previous release
  // The caller can apply a prefix of its pending steps. If the daemon lets only a prefix pass, the session joins with
  // it, and with the rest after it has succeeded.
  bool accepts_prefix = false;
  bool pre_deploy = false;    // only pre-deploy steps were requested
  bool deployed = false;      // with a vote: the pipeline has finished deploying `release`. Never set it on a schedule
  bool fixed_expiry = false;  // running instances do not renew the vote
};

namespace happening {

using View = std::shared_ptr<const v1::Target>;  // never null in a happening, unless it says so

// The target changed. One happening may cover several changes; `events` are in order.
struct Changed {
  View view;
  RoundId round;  // the one that this session waits for; empty before it joined
  std::vector<v1::Event> events;
  bool gap = false;  // events before these are missing
};
// A message from the daemon in reply to a join, e.g. that a pin overrides the given quorum.
struct Notice {
  std::string text;
};
// Claim the fence with `token`, compare with the steps of `round`, then confirm(). An old run of this process must have
// ended before.
struct Elected {
  Token token;
  bool settle = false;  // compare only; PROCEED will not come
  v1::Round round;
  View view;
};
// The parties have different plans. Repeated when the other side changes. For a party that has already left, only the
// first difference is known. The wait continues.
struct Diverged {
  std::vector<v1::Divergence> with;
  View view;
};
struct ContactLost {
  Error why;
  bool member = true;  // false: this process has not joined yet, and so has no lease
};
struct ContactRegained {};
// The lease of an unfenced run has expired by this machine's clock: stop the child now.
struct LeaseOver {
  Token token;
};
// This process's token was replaced: stop the run. If the run is fenced, its commits are rejected anyway.
struct TokenLost {
  Token token;
};
// The round was aborted during this process's run: stop, roll back, then leave() with the state of the target.
struct Severed {
  std::string reason;
};
// A stop was requested while this process applies: stop, roll back, then leave(). (Otherwise: Stopped.)
struct StopWanted {
  int signal = 0;
};
struct RereadFailed {
  Error why;
};

enum class Ending {
  kApplied,         // SUCCEEDED: by this process or by another party
  kNothingPending,  // there was nothing to do here
  kAlreadyApplied,  // before this process joined
  kFailed,
  kIndeterminate,  // the outcome is unknown; an operator must resolve it
  kDissolved,      // aborted while gathering
  kVoted,          // the vote is recorded, and the round continues without this process
};
// *Last.* The outcome is known.
struct Finished {
  Ending ending = Ending::kApplied;
  bool by_this_process = false;    // its own report or claim decided it
  std::optional<v1::Round> round;  // absent: nothing pending, or remembered without its round
  v1::Outcome outcome;             // empty likewise
  std::string warning;             // if not empty: e.g. that the visit could not be recorded
  View view;                       // null if no daemon ever answered
};
// *Last.* The daemon refuses this join; `error` says why and what to do.
struct Refused {
  Error error;
};
// *Last.* No daemon answered within the connect timeout. While one answers that its store is in trouble, the session
// waits until its own timeout instead.
struct Unreachable {
  Error error;
};
// *Last.* read_pending failed, or `look` kept failing for look_patience. The session has left its round, if it had one.
struct PendingFailed {
  Error error;
};
// *Last.* The timeout has expired, and the session has left its round.
struct DeadlineReached {
  WaitsFor waits_for = WaitsFor::kDaemon;
  RoundId round;
  View view;                     // null if no daemon ever answered
  std::optional<Error> contact;  // why the daemon is out of reach now, if it is
};
// *Last.* Left on request. `told`: the daemon knows; otherwise the lease has to expire.
struct Stopped {
  int signal = 0;
  bool told = false;
};

}  // namespace happening

using Happening =
    std::variant<happening::Changed, happening::Notice, happening::Elected, happening::Diverged, happening::ContactLost,
                 happening::ContactRegained, happening::LeaseOver, happening::TokenLost, happening::Severed,
                 happening::StopWanted, happening::RereadFailed, happening::Finished, happening::Refused,
                 happening::Unreachable, happening::PendingFailed, happening::DeadlineReached, happening::Stopped>;

bool is_last(const Happening& happening);

// The result of a claim.
struct Claimed {
  v1::ConfirmRequest::Claim claim = v1::ConfirmRequest::CLAIM_COMPLETE;
  bool fenced = false;
  std::optional<v1::Finding> finding;  // of a complete claim
  Token row_token;                     // of a refused one
  std::string reason;                  // of a declined one
  v1::CodedMessage coded_reason = {};  // the same as data; without it, the daemon keeps only what it recognises
};

// A step that the applier is about to start.
struct StepStart {
  std::size_t index = 0;  // in the round's plan
  bool backfill = false;
  std::vector<StepId> after_backfills = {};  // whose result it depends on
  bool only_indexes = false;                 // it only builds, renames or drops indexes that are not unique
};

struct RunResult {
  v1::ReportRequest::Result result = v1::ReportRequest::RESULT_UNSPECIFIED;
  std::string message;
  std::string failed_step;
  std::int32_t exit_code = 0;
  std::uint32_t steps_done = 0;
  bool in_target = false;
  bool session_ended = false;
  Token row_token;
  v1::CodedMessage coded_message = {};  // `message` as data; without it, the daemon keeps only what it recognises
};

class Session {
 public:
  // `stop`, if given, outlives the session.
  Session(std::shared_ptr<Client> client, SessionOptions options, const StopSource* stop = nullptr);
  ~Session();  // close()
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // The next happening, or nullopt once `until` has come without one. The first call reads what is pending and joins.
  std::optional<Happening> next(BootTime until = BootTime::max());

  // Readable when next(BootClock::now()) may return a happening, for a caller that also waits for a child. Then call
  // next() until it returns nullopt.
  [[nodiscard]] int fd() const;

  // Answers the latest Elected. PROCEED: run the steps from `from_step` on. STOP: run nothing, and continue with
  // next(). Retried until `until`, also across lost connections. After an error, nothing may be run.
  Result<v1::ConfirmResponse> confirm(const Claimed& claimed, BootTime until);

  // Asks the release gate before a step that is not pre-deploy, while holding no lock in the target. Start the step
  // only after PROCEED. After STOP the run is over: if the round is SUPERSEDED, continue with next(), which joins with
  // the remaining steps; otherwise end the run with report() or leave() first. After an error, do not start the step:
  // ask again if may_heal(), and otherwise end the run.
  Result<v1::BeginStepResponse> begin_step(const StepStart& step, BootTime until);

  // Reports progress. Never blocks; a newer report replaces one that has not been sent.
  void progress(v1::StepProgress step);

  // Whether the run must end, and why: a cheap check between statements, or on every turn of a wait for a child.
  enum class MustStop { kNo, kLeaseOver, kTokenLost, kSevered, kRequested };
  [[nodiscard]] MustStop must_stop() const;

  // Reports the run's result, retrying until `until`; a stop request shortens that to 10 s. After an error
  // (REPORT_NOT_DELIVERED, or one from the daemon), the daemon may never learn the result from this process.
  Result<v1::ReportResponse> report(const RunResult& result, BootTime until);

  // Leaves now, within leave_bound. For a process that was only waiting, next() then returns Stopped. An applier passes
  // what its stopped run left in the target; next() then returns the outcome if it arrives before the deadline, or
  // Stopped.
  Result<v1::LeaveResponse> leave(std::string reason, bool session_ended, std::optional<v1::Finding> finding);

  // Acknowledges a reported FAILED, leaves a round that still counts this process, and stops the threads. Bounded by
  // leave_bound. Idempotent.
  void close();

  [[nodiscard]] std::shared_ptr<const v1::Target> view() const;  // newest known; null before the first answer
  [[nodiscard]] const IncarnationId& incarnation() const;
  [[nodiscard]] BootTime deadline() const;
  // Until when the lease is known to hold; nothing is assumed beyond it.
  [[nodiscard]] BootTime lease_until() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace syzygy
