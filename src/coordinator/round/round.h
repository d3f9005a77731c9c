// round.h - the record: all state of one target, as plain values.
//
// A record is one key in the store and one compare-and-swap, so rules that span rounds need no further locking. It
// changes only in step() (step.h), and a Round's state only through move() (transitions.h). Instants are in the store's
// time (base/time.h). Nothing here does I/O, reads a clock or draws a random number.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "base/time.h"
#include "round/presence.h"
#include "round/releases.h"

namespace syzygy::round {

enum class State : std::uint8_t {
  kGathering,
  kElected,
  kApplying,
  kRecovering,
  kSucceeded,
  kFailed,
  kIndeterminate,
  kExpired,
  kDissolved,
  kSuperseded,
};

// A final state never changes. INDETERMINATE is not final: it means that the outcome is unknown.
constexpr bool is_final(State s) {
  return s == State::kSucceeded || s == State::kFailed || s == State::kExpired || s == State::kDissolved ||
         s == State::kSuperseded;
}
// At most one round of a target is in these states. It may change the database, or blocks the target until it is
// resolved.
constexpr bool holds_target(State s) {
  return s == State::kElected || s == State::kApplying || s == State::kRecovering || s == State::kIndeterminate;
}
std::string_view to_string(State state);

// A number of parties, or a roster. With a roster, `parties` is its size.
struct Quorum {
  std::uint32_t parties = 0;
  std::set<PartyName> roster;

  friend bool operator==(const Quorum&, const Quorum&) = default;
};

// The identity of the target database (PROTOCOL.md, "Database identity").
struct Binding {
  std::string minted_id;
  std::string system_id;
  std::string database;
  std::string application = "default";

  friend bool operator==(const Binding&, const Binding&) = default;
};

// An outcome that a client read in the target.
struct TargetOutcome {
  RoundId round;
  Token token;
  State state = State::kSucceeded;

  friend bool operator==(const TargetOutcome&, const TargetOutcome&) = default;
};

enum class Standing : std::uint8_t { kLive, kLapsed, kLeft };

// One incarnation in one round (or, as a guest, in none).
struct Member {
  PartyName party;
  IncarnationId incarnation;
  std::string host;
  std::string client_version;
  ReleaseName release;
  bool may_apply = true;
  bool fail_on_divergence = false;
  std::size_t has_from = 0;  // it has the round's steps from this index on; 0 is the whole plan
  std::uint64_t order = 0;   // increases with each join; a party's newest live incarnation counts
  Token seen_token;          // the fence row's token, as its join read it
  Instant joined_at;
  Duration lease_ttl{0};
  Instant lease_until;
  bool graced = false;     // the current lease was already extended after a restart
  Instant deadline;        // when it times out
  Instant declined_until;  // not elected before
  Standing standing = Standing::kLive;
  Instant vote_until;           // the vote is valid until then, with or without a process; 0: no vote
  Instant voted_since;          // without a break, for this plan and release
  bool absent = false;          // a vote without a process: it has no lease and is never elected
  std::string reason;           // of an approval
  Duration hold{0};             // how long the gate stays closed after the quorum and the last old instance's end
  bool unattended = false;      // no operator reads its warnings, so a gate that cannot see the old release must hold
  bool accepts_prefix = false;  // when its round is superseded by a prefix of the plan, it joins again with that prefix

  friend bool operator==(const Member&, const Member&) = default;
};

inline bool is_django(std::string_view client_version) { return client_version.contains(", Django "); }

// Whether the member is a waiting process with a live lease.
inline bool is_present(const Member& member) { return member.standing == Standing::kLive && !member.absent; }

// The right of one incarnation to run or settle a round, under one token.
struct Grant {
  IncarnationId incarnation;
  PartyName party;
  Token token;
  bool settle = false;   // elected only to determine the outcome; applies nothing
  bool claimed = false;  // its claim in the target is complete: the round is APPLYING
  bool fenced = false;   // meaningful once claimed
  Duration lease_ttl{0};
  Instant lease_until;
  bool graced = false;
  std::size_t from_step = 0;
  bool unsure = false;  // predates a restart, after which the store may be an old copy

  friend bool operator==(const Grant&, const Grant&) = default;
};

// The last run that reached APPLYING. The next applier must determine its result.
struct Run {
  IncarnationId incarnation;
  PartyName party;
  Token token;
  bool fenced = false;
  bool ended = false;  // its session is confirmed to have ended, so it can have no further effect

  friend bool operator==(const Run&, const Run&) = default;
};

// What the applier is doing, as values. The fields after `kind` belong to kLockWait.
struct Activity {
  enum class Kind : std::uint8_t { kRunning, kLockWait, kNotice, kReconnecting };
  Kind kind = Kind::kRunning;
  std::int32_t blocker_pid = 0;  // 0: not visible
  std::string blocker = {};      // that session, for people
  std::uint32_t attempt = 0;     // that have timed out
  Duration retry_in{0};          // 0: no attempt is scheduled
  Duration waited{0};

  friend bool operator==(const Activity&, const Activity&) = default;
};

struct Progress {
  std::uint32_t step_index = 0;
  StepId step;
  std::string note;
  Instant at;
  std::optional<Activity> activity = {};  // nullopt: the client sends only `note`, or the round has ended

  friend bool operator==(const Progress&, const Progress&) = default;
};

struct Sever {
  std::string actor;
  std::string reason;
  Instant at;
  Instant confirm_by;  // without a confirmation by then: INDETERMINATE

  friend bool operator==(const Sever&, const Sever&) = default;
};

// The result that all parties receive. It is stored on the move to SUCCEEDED or FAILED, or to INDETERMINATE, where it
// describes what is unknown.
struct Outcome {
  std::string message;
  StepId failed_step;
  std::int32_t exit_code = 0;
  std::uint32_t steps_done = 0;
  PartyName applier;
  Token token;             // of the claim or run that found it; 0: none was granted
  bool in_target = false;  // it is recorded in the target's outcome table
  Instant at;
  Revision revision;  // of the event that announced it; an acknowledgement names this

  friend bool operator==(const Outcome&, const Outcome&) = default;
};

// An operator is about to resolve an INDETERMINATE round.
struct Resolution {
  IncarnationId incarnation;
  std::string actor;
  Token token;

  friend bool operator==(const Resolution&, const Resolution&) = default;
};

struct Round {
  RoundId id;
  Generation generation;
  Plan plan;
  PlanHash hash;
  State state = State::kGathering;
  Quorum asked;      // by the first to join; parties 0: it relied on the pin
  Quorum effective;  // frozen when the round opened: after pin and excuses
  std::vector<Member> members;
  std::optional<IncarnationId> completed_by;  // the member whose join last completed the quorum
  std::optional<Grant> grant;                 // ELECTED, APPLYING
  std::optional<Run> last_run;  // set by the first move to APPLYING: from then on the round is in recovery
  // In recovery: the first step that a claim found missing. If was_stopped(): the first that is still pending.
  std::optional<std::size_t> remaining_from;
  std::optional<Progress> progress;
  std::optional<Sever> sever;
  std::optional<Resolution> resolution;
  std::optional<Outcome> outcome;
  std::set<PartyName> acknowledged;  // parties that have acknowledged its failure
  std::set<RoundId> diverged;        // gathering rounds from which it has diverged
  Instant opened_at;
  std::optional<Instant> elected_at;
  Instant ended_at;  // meaningful in a final state
  Instant linger_until;
  std::set<ReleaseName> tolerates;  // of a gated round: the releases that its parties named at the election
  std::string gate_opened;          // the actor and reason of the override under which it was elected
  Instant hold_until;               // while it gathers and only a hold keeps it waiting; otherwise 0
  std::size_t prefix = 0;           // SUPERSEDED: this many of its first steps can be applied as a plan of their own

  friend bool operator==(const Round&, const Round&) = default;
};

// Whether the round ended between two steps: those before `remaining_from` are applied, and the others are pending.
inline bool was_stopped(const Round& round) {
  return round.state == State::kSuperseded && round.last_run && round.remaining_from;
}

struct Visit {
  Instant at;
  std::string last_step;
  ReleaseName release;
  std::string host;

  friend bool operator==(const Visit&, const Visit&) = default;
};

struct Excuse {
  Instant until;
  std::string reason;
  std::string actor;

  friend bool operator==(const Excuse&, const Excuse&) = default;
};

struct Pin {
  Quorum quorum;
  std::string actor;
  std::string reason;

  friend bool operator==(const Pin&, const Pin&) = default;
};

// The result of a request. kRefused changes nothing and is not stored, so a retry is evaluated again.
enum class Verdict : std::uint8_t {
  kWait,
  kNothingPending,
  kApplied,
  kFailed,
  kIndeterminate,
  kSettle,
  kProceed,
  kStop,
  kDone,
  kEvidence,
  kRefused,
};

// The answer to an incarnation's last request, kept so that a retry gets the same one.
struct Answered {
  std::uint64_t sequence = 0;
  std::string digest;  // of the command's body
  Verdict verdict = Verdict::kDone;
  std::optional<RoundId> round;
  std::size_t from_step = 0;
  Token token;
  std::string notice;
  Instant keep_until;

  friend bool operator==(const Answered&, const Answered&) = default;
};

// A party's latest vote. It counts for the steps that it contains, in any round (support.h).
struct Ballot {
  Member voter;  // as it joined. Its `vote_until` ends the ballot
  StepSet steps;
  Quorum asked;                            // parties 0: an approval, which asks for none
  std::map<std::uint64_t, Instant> since;  // by catalog number: pending steps that the party's previous vote had too
  std::vector<IncarnationId> casters;      // the newest processes that cast this same vote
  std::vector<IncarnationId> replaced;     // the newest that cast an earlier, different one

  [[nodiscard]] bool is_current(Instant now) const { return voter.vote_until > now; }
  friend bool operator==(const Ballot&, const Ballot&) = default;
};

// An operator's statement about gated steps. It ends when they have been applied.
struct Waiver {
  std::string actor;
  std::string reason;
  Instant at;
  std::set<std::string> steps;  // as tag_of() in gate.h names them
  bool all_steps = false;

  friend bool operator==(const Waiver&, const Waiver&) = default;
};

// Lets the waiver's steps pass in spite of what closed the gate when it was given.
struct Override {
  Waiver waiver;
  Instant until;
  std::set<std::string> instances;
  std::set<PartyName> parties;  // that were blind, or whose reports were being rejected

  friend bool operator==(const Override&, const Override&) = default;
};

// The daemon is refusing reports of a party's instances, so it cannot know what runs there.
struct Rejection {
  Instant since;
  Instant until;

  friend bool operator==(const Rejection&, const Rejection&) = default;
};

// The inputs of the release gate (gate.h), and the operators' settings for it.
struct ReleaseGate {
  GateMode mode = GateMode::kEnforce;
  std::string actor;  // of the mode
  std::string reason;
  Presences presences;
  std::set<PartyName> reporters;        // parties from which an instance has ever reported
  std::map<PartyName, Excuse> exempt;   // parties that need not report
  std::map<ReleaseName, Instant> gone;  // when an instance of a release last ended. "": of an unknown release
  Instant unsure_until;                 // after an outage, or in a new store: instances are still reporting in
  std::optional<Instant> next_silence;  // no live instance's lease expires before this
  std::optional<Override> opened;
  std::optional<Waiver> unreported;          // old code without a sidecar is confirmed to have stopped
  std::optional<Waiver> paused;              // an operator's has no steps; see pause.h
  std::map<std::string, Waiver> compatible;  // by release name, or by a prefix of names followed by '*'
  std::map<PartyName, Rejection> rejected;
  Instant rejections_ended;  // an unknown instance may have run until then
  Duration expire_after{0};  // the target's own setting; see expiry.h
  Instant expiry_from;       // silence before this does not count: expiry was off, or the daemon was down

  friend bool operator==(const ReleaseGate&, const ReleaseGate&) = default;
};

// The newest applied migrations, as the parties last saw them. `syzygy wait` reads this.
struct KnownHistory {
  std::vector<StepId> steps;  // newest last, at most kKnownStepsMax
  bool all = false;           // no other migration is applied
  Token token;                // the target's token at that time

  friend bool operator==(const KnownHistory&, const KnownHistory&) = default;
};
inline constexpr std::size_t kKnownStepsMax = 256;

// Display names of steps ("0042_add_email"), by ID and content: two plans may have different steps with one ID.
using StepNames = std::map<std::pair<StepId, std::string>, std::string>;
inline constexpr std::size_t kStepNamesMax = 256;  // of one record; further steps are shown by their ids

// The store was rolled back or reset. Until `until`, the record accepts evidence but grants nothing.
struct Resync {
  Instant since;
  Instant until;
  std::string why;
  Token seen;  // the highest token presented since then

  friend bool operator==(const Resync&, const Resync&) = default;
};

// A post-deploy backfill that has been started. A release that lacks it may write rows behind its cursor.
struct StartedBackfill {
  Instant since;                // when it first started, or an operator last confirmed its rows
  std::set<std::string> holds;  // dependent steps that wait for a confirmation, as tag_of() in gate.h names them

  friend bool operator==(const StartedBackfill&, const StartedBackfill&) = default;
};
inline constexpr std::size_t kBackfillsMax = 256;   // of one record; the oldest is forgotten
inline constexpr std::size_t kIndexStepsMax = 256;  // likewise

// The releases that a party has run, from which a rollback is recognised (display_state.h).
struct Rollout {
  std::vector<ReleaseName> releases;  // in the order in which they first started there
  Instant went_back_at;               // when it returned from the last of them to an earlier one; 0: it has not

  friend bool operator==(const Rollout&, const Rollout&) = default;
};

// What tells a party's repeated deployment of a release from a retried job (deployments.h).
struct Deployments {
  ReleaseName last_seen;           // of the instance that last started or stopped there
  std::vector<ReleaseName> voted;  // newest last
  std::set<ReleaseName> undone;    // those of `voted` with a pending step that a later pipeline's release lacked

  friend bool operator==(const Deployments&, const Deployments&) = default;
};

// What a ballot has no field for (vote_terms.h).
struct VoteTerms {
  std::uint64_t order = 0;             // of the ballot. If that has another, it was stored without terms
  Instant since;                       // when the party first voted with terms
  std::optional<Instant> deployed_at;  // when the party last voted with --deployed
  bool renews = false;                 // running instances extend the vote

  friend bool operator==(const VoteTerms&, const VoteTerms&) = default;
};

// The instance of a release that last stopped in a party.
struct PastRun {
  ReleaseName release;  // as it was reported
  Instant since;
  Instant ended;
  // The party's vote that it outlasted; empty after a later vote with --deployed.
  ReleaseName vote_release;
  StepSet voted;

  friend bool operator==(const PastRun&, const PastRun&) = default;
};

// A party that has voted with --deployed (deployers.h).
struct Deployer {
  Instant vote_until;          // of its last such vote
  std::vector<PastRun> alone;  // the old releases that have run alone there since; `ended` is when that was last seen

  friend bool operator==(const Deployer&, const Deployer&) = default;
};

// The pending steps that are post-deploy in a party's copy of a release (deferrals.h).
struct Deferral {
  PartyName party;
  ReleaseName release;
  std::string client_version;
  std::set<StepKey> steps;

  friend bool operator==(const Deferral&, const Deferral&) = default;
};

// The earlier sets of a release name that has been redefined (reused_names.h).
struct ReusedName {
  struct Former {
    StepSet steps;
    Instant from;
    Instant until;

    friend bool operator==(const Former&, const Former&) = default;
  };
  std::vector<Former> former;       // oldest first
  std::optional<StepSet> original;  // displaced by an instance's set, which no pipeline has confirmed

  friend bool operator==(const ReusedName&, const ReusedName&) = default;
};

// A migration that failed, kept beyond its round (failures.h).
struct StepFailure {
  RoundId round;
  Step step;
  PartyName party;
  std::string host;
  std::string message;
  Instant at;
  bool unvoted = false;  // the party's pipeline wants the step without a vote, until it deploys a release without it
  bool aborted = false;

  friend bool operator==(const StepFailure&, const StepFailure&) = default;
};

// What pending migrations do, in the clients' words: "drop users.fax".
using StepSummaries = std::map<StepKey, std::string>;

// What decides whether silent instances expire in a target without a time of its own (expiry.h).
struct DefaultExpiry {
  Duration after{0};      // the daemon's setting. 0: it has none
  bool declined = false;  // an operator has turned expiry off for the target

  friend bool operator==(const DefaultExpiry&, const DefaultExpiry&) = default;
};

// State for which no record format has a field. A daemon keeps the entries that it does not know without
// updating them (annex.h), so every rule must tolerate that they are missing or outdated.
struct Annex {
  Token asking;                                      // of the last run whose applier asks before each gated step
  std::size_t begun_step = 0;                        // the last step that it was allowed to start
  Instant outage_ended;                              // set while ReleaseGate::unsure_until is due to an outage
  std::map<std::string, StartedBackfill> backfills;  // by tag_of()
  std::map<PartyName, std::string> rejected_from;    // the caller's address, for each of ReleaseGate::rejected
  std::map<PartyName, std::uint32_t> callers;        // parties that have joined, with their last quorum above 1
  std::map<PartyName, Rollout> rollouts;             // for each of ReleaseGate::reporters; for display
  StepSummaries summaries;                           // for display
  std::map<PartyName, Deployments> deployments;      // stored in an entry of its own
  // The third entry.
  std::map<PartyName, VoteTerms> terms;
  std::map<PartyName, std::vector<PastRun>> past_runs;  // one per release, in the order of their ends
  std::map<std::string, Instant> decided;               // by tag_of(); see quorum_times.h
  std::map<ReleaseName, ReusedName> reused_names;
  std::vector<StepFailure> failures;  // newest last
  // The fourth entry.
  std::map<PartyName, Deployer> deployers;
  std::vector<Deferral> deferrals;  // newest last
  // The fifth entry.
  DefaultExpiry default_expiry;
  Instant store_lost_at;  // when a loss or restore of the store was noticed; 0 once an operator has paused or resumed
  // The sixth entry.
  std::map<std::string, Instant> index_steps;  // when each step with BeginStep::only_indexes began, by tag_of()

  friend bool operator==(const Annex&, const Annex&) = default;
};

struct Record {
  TargetName target;
  std::string epoch;                // initially the store's; a new one after each rollback
  std::vector<std::string> former;  // epochs that were resynchronised, and databases that were replaced
  std::optional<Resync> resync;
  Revision revision;        // of the newest event
  Token token;              // the highest granted, or seen in the target
  Generation generation;    // of the newest round; one counter per target, so rounds never share one
  std::uint64_t order = 0;  // of the newest join
  Instant now;              // the newest instant a step has seen: time never runs backwards in a record
  std::optional<Binding> binding;
  std::optional<Pin> pin;
  std::map<PartyName, Excuse> excuses;
  std::map<PartyName, Visit> visits;
  std::vector<Round> rounds;                     // live and lingering, in the order of their opening
  std::optional<Round> past;                     // the most informative retired round, for display (last_outcome.h)
  std::vector<Member> guests;                    // joiners with nothing pending, kept to settle a RECOVERING round
  std::map<PlanStage, PlanHash> opaque_applied;  // the last opaque plan that succeeded, per stage; does not expire
  std::map<IncarnationId, Answered> answered;
  ReleaseGate gate;
  KnownHistory history;
  StepNames step_names;
  std::string graced_boot;  // the daemon start that last gave grace
  SharedCatalog catalog;
  std::map<PartyName, Ballot> ballots;  // kept for a while after they end, as the list of the regions that vote
  bool archived = false;                // left out of lists until a party or an instance uses the target again
  Annex annex;

  friend bool operator==(const Record&, const Record&) = default;
};

// 2: epoch, resynchronisation; 3: steps of unknown stage; 4: votes, the release gate; 5: the applier's activity;
// 6: release sets and ballots
inline constexpr std::uint64_t kRecordVersion = 6;

// Configurable values, with the defaults of PROTOCOL.md. Tests scale them.
struct Settings {
  Duration lease{15'000};
  Duration lease_max{300'000};
  Duration lease_unfenced{60'000};
  Duration lock_delay_unfenced{10'000};
  Duration linger{600'000};
  Duration decline{5'000};
  Duration wait_default{1'800'000};
  Duration vote_default{604'800'000};  // 7 days
  Duration presence_lease{90'000};
  // How long a grant from a lost epoch may still be in use.
  [[nodiscard]] Duration resync() const { return std::max(lease_max, lease_unfenced) + lock_delay_unfenced; }
  // Nothing is granted until then: the store's server has changed, and it may have lost writes.
  Instant quiet_until{};
  // When the daemon started, or its store came back. Reports may have been refused until then.
  Instant outage_ended{};
  Duration report_retry{25'000};  // a sidecar pauses for up to 20 s, and its attempt takes up to 5 s
  std::size_t parties_max = 1'000;
  std::size_t members_max = 4'000;  // of one round, replaced and departed incarnations included
  std::size_t gathering_max = 64;
  std::size_t lingering_max = 64;     // finished rounds kept at once: the oldest retire first
  std::size_t requests_max = 10'000;  // processes whose last request is remembered
  std::size_t presences_max = 20'000;
  // The limit for weight() (view.h), below the stores' limit for one value. Above half of it finished rounds retire
  // early; above it joins are refused.
  std::size_t record_bytes_max = 15 << 20;
  Duration expire_after{0};  // of silent instances, in targets without a setting of their own. 0: never
};

}  // namespace syzygy::round
