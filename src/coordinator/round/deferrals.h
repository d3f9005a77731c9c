// deferrals.h - keeps a step from running before the deployment while another party's copy of the same release defers
// it (PROTOCOL.md, "Releases"). Maintains Annex::deferrals. Pure.
#pragma once

#include <cstddef>
#include <optional>

#include "round/command.h"
#include "round/effect.h"
#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kDeferralsMax = 256;      // of one record; the oldest is forgotten
inline constexpr std::size_t kDeferredStepsMax = 256;  // of one party and release; later steps are not checked

inline constexpr char kStageDiffers[] = "STAGE_DIFFERS";

// The refusal, if the joiner is about to apply such a step as pre-deploy.
std::optional<Reply> deferred_elsewhere(const Record& record, const Join& join);

// Takes the stages in the join's manifest as those of its party's copy of the release.
void learn_deferrals(Record& record, const Join& join);

}  // namespace syzygy::round
