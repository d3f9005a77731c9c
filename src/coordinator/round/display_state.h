// display_state.h - maintains Annex::rollouts and Annex::summaries. They are shown to operators, and no outcome depends
// on them. Pure.
#pragma once

#include <cstddef>

#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kRolloutReleasesMax = 6;  // of one party; the oldest is forgotten
inline constexpr std::size_t kSummariesMax = 64;       // of one record; later steps are shown by their names

// The first instance of the release is about to be added to the party, or its last one has been removed.
void note_release_started(Record& record, const PartyName& party, const ReleaseName& release, Instant now);
void note_release_stopped(Record& record, const PartyName& party, const ReleaseName& release, Instant now);

// Stores the summaries that a join sent, and drops those of steps that are no longer pending.
void learn_summaries(Record& record, const StepSummaries& sent);

}  // namespace syzygy::round
