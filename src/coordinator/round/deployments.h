// deployments.h - maintains Annex::deployments, and tells which releases a party may not vote for again (PROTOCOL.md,
// "Voting"). Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kVotedReleasesMax = 32;  // of one party; the oldest is forgotten

// The instance has started, or has been removed.
void note_seen_running(Record& record, const Presence& presence);
// The party is deploying, or has deployed, a release that ships `shipped`.
void undo_votes(Record& record, const PartyName& party, const StepSet& shipped);
void note_voted_release(Record& record, const PartyName& party, const ReleaseName& release);
// A pipeline that ends before its vote can be retried too, so its release counts as voted. An undone one stays undone.
void note_begun_release(Record& record, const PartyName& party, const ReleaseName& release);

// The undone releases whose vote would add a step that the release last seen running in the party lacks.
std::vector<ReleaseName> barred_releases(const Record& record, const PartyName& party);

}  // namespace syzygy::round
