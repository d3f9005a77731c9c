// alerts.h - the lasting conditions of a target that an operator should hear about. Notifications and metrics both use
// them, so that they agree. Pure.
//
// Time alone can raise an alert, without a change to the record, so an alert may start in the future. A healthy hold
// and a pause are not alerts.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "api/cause.h"
#include "base/time.h"
#include "round/round.h"

namespace syzygy::api {

inline constexpr Duration kDefaultPatience = std::chrono::minutes{15};
inline constexpr std::chrono::days kOverdueAfter{3};
inline constexpr Duration kStoreLossLasts = std::chrono::hours{24};

struct Alert {
  enum class Kind : std::uint8_t {
    kWaiting,       // a process is waiting in a gathering round
    kGateClosed,    // a step has its quorum, and something that time does not remove closes the release gate
    kNoApplier,     // steps are ready, but no process is there to apply them
    kConflict,      // parties have voted for plans that exclude each other
    kVotesExpired,  // a pending step has lost votes that it needs
    kOverdue,       // the first post-deploy step that has a vote is pending beyond its hold
    kRejected,      // the daemon is refusing a party's sidecar reports
    kIncompatible,  // an instance runs a release that is incompatible with the schema
    kFailed,        // a migration has failed, and was not retried successfully, withdrawn or aborted
    kStoreLost,     // the store was lost or restored. It ends after kStoreLossLasts, without a change to the record
  };
  Kind kind = Kind::kWaiting;
  std::string occurrence;          // differs between occurrences of one kind, in all targets; the same on every daemon
  RoundId round;                   // empty: no round is concerned
  StepId step;                     // of kVotesExpired and kOverdue; empty if the plan's steps cannot be tracked
  std::vector<PartyName> parties;  // of kVotesExpired and kRejected
  Instant since;                   // when the condition began, or will begin
  Instant from;                    // when it has lasted long enough to be reported

  [[nodiscard]] bool is_stuck() const {
    return kind == Kind::kNoApplier || kind == Kind::kConflict || kind == Kind::kVotesExpired;
  }
  // From `from` on, such an alert turns a target red, if can_stall() holds.
  [[nodiscard]] bool is_stalled() const { return kind == Kind::kOverdue || kind == Kind::kVotesExpired; }
};

// Whether the target has the alert kStoreLost.
bool has_lost_store(const round::Record& record);

// Whether the target waits for something other than the end of a pause.
inline bool can_stall(const round::Record& record, Attention attention) {
  return attention == Attention::kWaits && !record.ballots.empty() && !record.gate.paused;
}

// kWaiting, kNoApplier and kConflict are reported after `delay`; but unless that is below the default, a schedule first
// gets its turn at what is ready. The record does not say when a target became stuck, so pass the target's previous
// alerts as `before`: one that continues keeps its start.
std::vector<Alert> alerts_of(const round::Record& record, Duration delay, std::span<const Alert> before = {});

// Only `text`, `sentences` and `next` are meaningful. REQUIRES: the alert is of this record.
Cause explain(const round::Record& record, const Alert& alert);

}  // namespace syzygy::api
