// archive.h - what an archived target keeps. Pure.
//
// It forgets what only describes its last round: the older steps of that plan, and their names. Whatever decides a
// request stays, so an archived target gives the same answers as any other.
#pragma once

#include <optional>

#include "round/round.h"

namespace syzygy::round {

// The smaller record. Nullopt if the target is not archived, has a round that lingers, or has nothing to forget.
std::optional<Record> shrink_archived(const Record& record);

}  // namespace syzygy::round
