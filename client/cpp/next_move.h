// next_move.h - decides what an incarnation does next, from the target's state and its own.
//
// Pure: Session (session.h) does the I/O. A duplicate or unchanged view gives the same move, because `Self` records
// what has been handled.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy {

// An incarnation's own state.
struct Self {
  IncarnationId incarnation;
  RoundId round;          // that it waits for
  bool settling = false;  // it has nothing pending, and joined only to settle `round` (SETTLE)
  Token dealt;            // the highest token that it was elected with; 0: none yet
  Token running;          // not 0: it claims or runs under this token now, and has not reported
  RoundId running_round;  // the round of that token: not always the one that it waits for (it may settle another)
  bool fenced = false;    // of that run
};

namespace moves {
// Wait for the next view.
struct Wait {
  friend bool operator==(const Wait&, const Wait&) = default;
};
// It was elected: claim the fence in the target with this token, compare, confirm.
struct Claim {
  RoundId round;
  Token token;
  bool settle = false;  // only determine the outcome; apply nothing
  friend bool operator==(const Claim&, const Claim&) = default;
};
// Its round has an outcome or is INDETERMINATE; see `state`. `round` can also be another INDETERMINATE round, which
// blocks the target.
struct Finish {
  RoundId round;
  v1::RoundState state = v1::ROUND_STATE_UNSPECIFIED;
  friend bool operator==(const Finish&, const Finish&) = default;
};
// Recompute the plan and rejoin: its round is gone, superseded or expired, or it has settled another round.
struct Rejoin {
  enum class Why { kSuperseded, kExpired, kRetired, kNotAMember, kSettled };
  Why why = Why::kSuperseded;
  friend bool operator==(const Rejoin&, const Rejoin&) = default;
};
// Its token is no longer valid, or its round was aborted: stop the run and roll back. This precedes a Claim with a
// newer token, so that the old run ends first.
struct Stop {
  enum class Why { kSevered, kTokenLost };
  Why why = Why::kSevered;
  std::string reason;
  friend bool operator==(const Stop&, const Stop&) = default;
};
}  // namespace moves

using Move = std::variant<moves::Wait, moves::Claim, moves::Finish, moves::Rejoin, moves::Stop>;

Move next_move(const v1::Target& view, const Self& self);

// What a process was waiting for at its deadline. It determines the exit code and the message.
enum class WaitsFor {
  kParties,    // the quorum is not complete
  kAgreement,  // parties disagree about the plan
  kTarget,     // complete, but another round holds the target
  kApplier,    // complete, but no member may apply, or the elected one has not claimed
  kOutcome,    // it is being applied, or recovered, elsewhere
  kGate,       // complete, but the release gate holds it
  kOperator,   // an INDETERMINATE round blocks the target until an operator resolves it
  kDaemon,     // no daemon answers: it never joined, or it has to join again and cannot
};
WaitsFor waits_for(const v1::Target* view, const RoundId& round);
// The same for a process that is between rounds. `reached`: a daemon is reachable.
WaitsFor waits_for_joining(const v1::Target* view, bool reached);

// Whether the change from `before` to `view` suggests that the pending steps of a gathering round have changed: a visit
// by a party that has one of its steps, a new divergence, a superseded round, or a successful round that shares a step.
// False if `before` is null.
bool hints_at_change(const v1::Target* before, const v1::Target& view, const RoundId& round);

// The sorted ids of the rounds from which `round` diverges. A divergence is reported again only if they change.
std::vector<std::string> divergences(const v1::Target& view, const RoundId& round);

// True if `candidate` has a higher revision or another epoch. A late view must not replace a newer one.
bool is_newer(const v1::Target* present, const v1::Target& candidate);

// Whether the round ended after its run had begun, with its remaining steps still pending.
bool stopped_between_steps(const v1::Round& round);

const v1::Round* find_round(const v1::Target& view, const RoundId& round);  // nullptr: not in the view

// The same plan as the daemon's canonical hash sees it.
bool same_plan(const std::optional<v1::Plan>& a, const std::optional<v1::Plan>& b);

// The first steps of the round's plan, if it was superseded so that they can be applied alone.
std::optional<v1::Plan> offered_prefix(const v1::Target& view, const RoundId& round);
// Shortens `plan` to `prefix` if it starts with those steps and has more. Returns whether it did.
bool cut_to_prefix(std::optional<v1::Plan>& plan, const std::optional<v1::Plan>& prefix);

}  // namespace syzygy
