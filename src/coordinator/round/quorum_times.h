// quorum_times.h - when the quorum of a gated step last became complete, which is where its hold starts at the
// earliest. Pure.
//
// The arrivals of the parties (support.h) show most of these times. Annex::decided keeps the others: an excuse, a pin
// or a vote has lowered the quorum, a suspension has ended, or the processes that formed the quorum have timed out.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kDecidedMax = 256;  // of one record; the oldest is forgotten

// The steps with a hold that wait for a vote in each round that has them, as tag_of() names them.
std::set<std::string> undecided_steps(const Record& record);

// Updates Annex::decided. `undecided` is the result of undecided_steps() before the commands of this batch.
void note_quorum_times(Record& record, const std::set<std::string>& undecided);

}  // namespace syzygy::round
