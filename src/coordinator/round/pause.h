// pause.h - what a pause of the release gate holds, and the pause that follows a revert. Pure.
//
// Both kinds are ReleaseGate::paused, so released daemons honour and lift either. A revert's pause lists the steps that
// were reverted.
#pragma once

#include <span>

#include "round/draft.h"

namespace syzygy::round {

inline bool follows_revert(const Waiver& pause) { return !pause.steps.empty(); }

// Whether a pause holds the round's gated steps. A revert's pause holds only forward rounds that depend on votes.
bool is_paused(const Record& record, const Round& round);

// Pauses a target that votes if `done` reverts a gated step. Call it before the catalog learns of `done`.
void pause_after_revert(Draft& draft, std::span<const Step> done);

}  // namespace syzygy::round
