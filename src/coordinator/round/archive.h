// archive.h - what an archived target keeps. Pure.
//
// Most of a record describes migrations and releases, and the next join reports those again. Until then the target
// knows no history, like a new one: the gate stays closed for every release, and none is called compatible. The token,
// the generation, the last outcome, remembered requests, and the operators' settings and pause stay, because a late or
// repeated request needs them.
#pragma once

#include <optional>

#include "round/round.h"

namespace syzygy::round {

// The smaller record. Nullopt if the target is not archived, has nothing to forget, or still needs its migrations for a
// round that lingers or a vote for a pending step.
std::optional<Record> shrink_archived(const Record& record);

}  // namespace syzygy::round
