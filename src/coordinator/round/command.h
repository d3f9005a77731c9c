// command.h - every request to a target, as plain values.
//
// A command carries everything that it needs from outside, such as a fresh round ID: step() generates nothing. Names
// have been validated (api/). A command with a RequestId is executed at most once, and a retry gets the same answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "round/round.h"

namespace syzygy::round {

// An incarnation has one mutating request in flight at a time, and its sequence numbers increase.
struct RequestId {
  IncarnationId incarnation;
  std::uint64_t sequence = 0;

  friend bool operator==(const RequestId&, const RequestId&) = default;
};

// What the joiner read in the target, in the same snapshot as its pending steps.
struct Snapshot {
  Token token;
  std::optional<TargetOutcome> last_outcome;
  std::vector<Step> recent;  // the newest entries of the history
  std::string last_step;
  std::vector<StepId> standing;  // the newest applied steps, newest last; empty: not sent
  bool standing_all = false;
  std::optional<std::vector<ListedStep>> applied = {};  // the whole history; nullopt: the client does not list it

  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

// A round as a client or daemon last saw it.
struct RememberedRound {
  RoundId id;
  Plan plan;
  Quorum quorum;
  State state = State::kGathering;
  IncarnationId applier;  // of the last grant seen; empty: none
  PartyName applier_party;
  Token token;  // of that grant
  bool fenced = false;

  friend bool operator==(const RememberedRound&, const RememberedRound&) = default;
};

// What a client or daemon last saw of the target, used to detect a rollback of the store. It is not part of the digest
// that identifies a repeated request.
struct Memory {
  std::string epoch;
  Revision revision;
  Token token;
  std::optional<RememberedRound> round;  // a client's own round, or for a daemon the one that held the target

  friend bool operator==(const Memory&, const Memory&) = default;
};

struct Join {
  RequestId request;
  PartyName party;
  std::optional<Plan> plan;      // nullopt: nothing pending, a visit
  std::optional<Quorum> quorum;  // nullopt: the pin's
  Duration timeout{0};           // 0: Settings::wait_default
  Duration lease{0};             // 0: Settings::lease
  bool may_apply = true;
  bool fail_on_divergence = false;
  bool again = false;
  bool checked = false;
  std::optional<Binding> binding;
  std::optional<Snapshot> snapshot;
  std::string host;
  std::string client_version;
  ReleaseName release;
  RoundId fresh_round;  // random; the ID of the round that this join may open
  std::optional<Memory> memory;
  Duration vote_for{0};  // how long the party's vote is valid; 0: no vote
  Duration hold{0};
  StepNames step_names = {};              // for display; not part of the request's encoding
  bool unattended = false;                // see Member
  bool accepts_prefix = false;            // likewise
  std::optional<Manifest> manifest = {};  // of `release`, and of the vote
  bool pre_deploy = false;                // the stage that was asked for, which a join without a plan cannot show
  StepSummaries summaries = {};           // like step_names
  // Not part of the request's digest, which is stored, and which 0.8.0 computes without them.
  bool deployed = false;      // see VoteTerms
  bool fixed_expiry = false;  // running instances do not renew the vote
};

struct Renew {
  IncarnationId incarnation;
  Token token;                        // of an applier
  std::optional<Memory> memory = {};  // so that a braced list may leave it out
};

// The daemon's own text for a coded message (api/message_codes.h), which is stored in place of the client's. It is not
// part of the request's encoding: a retry may reach a daemon that knows no codes, or words them differently.
using Description = std::optional<std::string>;

enum class Claim : std::uint8_t { kComplete, kRefused, kDeclined };

// What the claim found of the round's steps.
struct Finding {
  enum class Kind : std::uint8_t { kWhole, kNothing, kSuffix, kOutcome, kBegun, kOther, kUnknown };
  Kind kind = Kind::kUnknown;
  std::size_t from_step = 0;
  StepId step;  // kBegun
  std::optional<TargetOutcome> outcome;
  std::vector<StepId> committed;
  bool sessions_gone = false;
  RoundId begun_by = {};  // kBegun: the round of the marker; this one, or one that the store has lost

  friend bool operator==(const Finding&, const Finding&) = default;
};

struct Confirm {
  RequestId request;
  RoundId round;
  Token token;
  Claim claim = Claim::kComplete;
  bool fenced = false;
  Finding finding;
  Token row_token;     // kRefused
  std::string reason;  // kDeclined
  Description description = {};
};

// The applier asks whether it may start a step. The steps before it are applied, and nothing is running.
struct BeginStep {
  RequestId request;
  RoundId round;
  Token token;
  std::uint32_t step_index = 0;
  bool backfill = false;
  std::vector<StepId> after_backfills = {};  // whose result the step depends on
  bool only_indexes = false;                 // it only builds, renames or drops indexes that are not unique
};

struct Progressed {
  RoundId round;
  IncarnationId incarnation;
  Token token;
  std::uint32_t step_index = 0;
  StepId step;
  std::string note;
  std::optional<Activity> activity = {};
  Description description = {};
};

enum class RunResult : std::uint8_t { kSucceeded, kFailed, kIndeterminate, kChanged, kFencedOut };

struct Report {
  RequestId request;
  RoundId round;
  Token token;
  RunResult result = RunResult::kFailed;
  std::string message;
  StepId failed_step;
  std::int32_t exit_code = 0;
  std::uint32_t steps_done = 0;
  bool in_target = false;
  bool session_ended = false;
  Token row_token;  // kFencedOut
  std::optional<Memory> memory;
  Description description = {};
};

struct Leave {
  RequestId request;
  std::string reason;
  Token token;  // of a running applier
  bool session_ended = false;
  std::optional<Finding> finding;
  Revision acknowledge;  // of a FAILED outcome; 0: none
  PartyName party;       // needed if the acknowledging process is not a member
};

struct SeverRound {
  RequestId request;
  RoundId round;  // empty: the round that holds the target, otherwise all gathering rounds
  std::string actor;
  std::string reason;
};

struct ResolveBegin {
  RequestId request;
  RoundId round;
  Revision seen;
  std::string actor;
  std::string reason;
};

struct ResolveFinish {
  RequestId request;
  RoundId round;
  Token token;
  State verdict = State::kFailed;  // SUCCEEDED or FAILED; used if the target has no outcome
  bool attest_stopped = false;
  bool attest_database_gone = false;
  bool claimed = false;
  std::optional<TargetOutcome> found;
  std::string actor;
  std::string reason;
};

struct SetTarget {
  RequestId request;
  std::string actor;
  std::string reason;
  bool change_pin = false;
  std::optional<Quorum> pin;  // with change_pin: nullopt clears it
  std::optional<PartyName> excuse;
  Duration excuse_for{0};  // 0 ends the excuse
  std::optional<Binding> rebind;
  bool known_only = false;  // refuse to excuse a name that never joined this target
  std::optional<bool> archive = {};
};

// Approves a plan that another party has submitted, or withdraws the party's vote.
struct Vote {
  RequestId request;
  PartyName party;
  PlanHash plan;         // or a prefix of it
  Duration vote_for{0};  // 0: Settings::vote_default
  std::string reason;
  std::string host;
  bool withdraw = false;
};

// Reports that an instance of the application is running, or has ended.
struct Attend {
  std::string instance;
  PartyName party;
  ReleaseName release;
  std::string host;
  std::string replaces;  // an instance of this party that is known to have ended
  bool ended = false;
  struct Heard {
    std::string instance;
    Instant at;

    friend bool operator==(const Heard&, const Heard&) = default;
  };
  std::vector<Heard> heard = {};  // other instances' heartbeats that the daemon has buffered
};

// The daemon refused a report that claimed to be from this party. Only the service submits it.
struct RejectedReport {
  PartyName party;
  std::string address = {};  // of the caller
};

// Records which migrations a release ships.
struct RegisterRelease {
  ReleaseName release;
  Manifest manifest;
};

enum class CompatibleScope : std::uint8_t { kKnownSteps, kAllSteps, kNone, kAppliedSteps };

// An operator's change to the release gate.
struct SetGate {
  RequestId request;
  std::string actor;
  std::string reason;
  std::optional<GateMode> mode;
  bool open = false;                // see Override
  std::string confirm_gone;         // a silent instance, or a party to select all of its silent instances
  PartyName forget;                 // delete this party's reports
  PartyName exempt;                 // this party need not report
  Duration exempt_for{0};           // 0 ends the exemption
  bool confirm_unreported = false;  // for the waiting steps: old code that never reported has stopped
  bool close = false;               // ends the override
  std::optional<bool> pause = {};
  std::optional<Duration> expire_after = {};
  std::string compatible = {};  // see ReleaseGate
  CompatibleScope compatible_scope = CompatibleScope::kKnownSteps;
  bool known_only = false;       // an unknown target or party is refused. Not part of the request's encoding
  StepId confirm_backfill = {};  // its rows are correct, although a release that lacks it has run
};

// Expires leases and deadlines, and retires lingering rounds. Every other command does this first.
struct Tick {};

// The daemon started, or the clock jumped: each live lease gets one full term, once per boot ID and lease.
struct Grace {
  std::string boot;
};

// The memory of a daemon that last saw `record`. Its round is the one that held the target or, failing that, the last
// to finish, whose outcome may have been reported.
Memory memory_of(const Record& record);

// A daemon loaded a record that is older than its cached one.
struct Remind {
  Memory memory;
};

using Command =
    std::variant<Join, Renew, Confirm, Progressed, Report, Leave, SeverRound, ResolveBegin, ResolveFinish, SetTarget,
                 Tick, Grace, Remind, Vote, Attend, SetGate, RegisterRelease, RejectedReport, BeginStep>;

// A stable encoding of the command's body, used for the digest of a request and in replay files.
std::string encode(const Command& command);
Result<Command> decode_command(std::string_view bytes);

}  // namespace syzygy::round
