// transitions.h - the legal state transitions of a round. Draft::move() refuses any other.
//
//  GATHERING ──▶ ELECTED ──▶ APPLYING ──▶ SUCCEEDED | FAILED
//      │            │  ▲        │
//      │            ▼  │token+1 ▼
//      │          RECOVERING ◀──┘ ──────▶ SUCCEEDED | FAILED | INDETERMINATE ──▶ SUCCEEDED | FAILED
//      └──▶ EXPIRED | DISSOLVED | SUPERSEDED        (resynchronising: GATHERING ──▶ RECOVERING)
//                                                   (stopped between steps: ELECTED, APPLYING ──▶ SUPERSEDED)
#pragma once

#include <string_view>

#include "round/round.h"

namespace syzygy::round {

struct Move {
  State from;
  State to;
  std::string_view when;
};

inline constexpr Move kMoves[] = {
    {State::kGathering, State::kElected, "quorum complete, one able to apply, target free, gate clear"},
    {State::kGathering, State::kExpired, "every member's deadline, lease or vote has expired"},
    {State::kGathering, State::kDissolved, "severed"},
    {State::kGathering, State::kSuperseded, "obsolete, or the effective N, roster or excuses changed"},
    {State::kGathering, State::kRecovering,
     "resynchronising: it was seen in a later state, or its outcome is in the target"},
    {State::kElected, State::kApplying, "claim complete, pending is the gathered plan, or in recovery a suffix of it"},
    {State::kElected, State::kSucceeded, "claimed, and nothing is pending, or the outcome is in the target"},
    {State::kElected, State::kSuperseded,
     "claimed, and anything else is pending; or in recovery, the rest cannot be applied now"},
    {State::kElected, State::kFailed, "in recovery, under a completed claim; or severed"},
    {State::kElected, State::kIndeterminate, "in recovery, under a completed claim; or severed and not confirmed"},
    {State::kElected, State::kRecovering, "the applier's lease expired; it declines, cannot claim, or left"},
    {State::kApplying, State::kRecovering,
     "the applier's lease and the lock delay have expired; changed; fenced out; left"},
    {State::kApplying, State::kSuperseded, "the gate has closed for the step that the applier asks for"},
    {State::kApplying, State::kSucceeded, "the applier's report"},
    {State::kApplying, State::kFailed, "the applier's report; or severed, and its end confirmed"},
    {State::kApplying, State::kIndeterminate, "the applier cannot know; or severed and not confirmed"},
    {State::kRecovering, State::kElected, "a process can resume or settle; token + 1"},
    {State::kRecovering, State::kSucceeded, "the old applier's report, or the outcome in the target"},
    {State::kRecovering, State::kFailed,
     "the old applier's report; no member can apply; severed, and its end confirmed"},
    {State::kRecovering, State::kIndeterminate,
     "the lost run was unfenced and cannot be assessed; severed and not confirmed"},
    {State::kIndeterminate, State::kSucceeded, "this round's outcome in the target, or an operator's resolution"},
    {State::kIndeterminate, State::kFailed,
     "this round's outcome in the target, or an operator's resolution; or its database is gone"},
};

constexpr bool may_move(State from, State to) {
  for (const Move& move : kMoves) {
    if (move.from == from && move.to == to) return true;
  }
  return false;
}

}  // namespace syzygy::round
