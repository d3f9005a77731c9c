// pause.h - what a pause of the release gate holds, and the pauses that follow a revert or a lost store. Pure.
//
// All kinds are ReleaseGate::paused, so a daemon of 0.8.0 honours and lifts each. An operator's pause lists no step, a
// revert's the steps that were reverted, and that of a lost store only kStoreLossStep.
#pragma once

#include <span>
#include <string_view>

#include "round/draft.h"

namespace syzygy::round {

inline constexpr std::string_view kStoreLossStep = "*";

// The daemon's own pauses hold only forward rounds that depend on votes.
inline bool holds_only_votes(const Waiver& pause) { return !pause.steps.empty(); }
bool follows_store_loss(const Waiver& pause);
inline bool follows_revert(const Waiver& pause) { return holds_only_votes(pause) && !follows_store_loss(pause); }

// Whether a pause holds the round's gated steps.
bool is_paused(const Record& record, const Round& round);

// Pauses a target that votes if `done` reverts a gated step. Call it before the catalog learns of `done`.
void pause_after_revert(Draft& draft, std::span<const Step> done);

// The lost state may have had a pause. One that the record still has stays as it is.
void pause_after_store_loss(Draft& draft);

}  // namespace syzygy::round
