// view.h - values derived from a record for display and for clients. Pure; never stored.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "round/effect.h"
#include "round/round.h"

namespace syzygy::round {

enum class MemberStanding : std::uint8_t { kCounted, kReplaced, kSurplus, kExcused, kLapsed, kLeft };

// The member's status in `r`, by the same rule that the election counts with.
MemberStanding standing_of(const Record& record, const Round& r, const Member& member);

// The distinct parties that count towards the quorum of `r`, in the order in which they joined.
std::vector<PartyName> counted(const Record& record, const Round& r);

// The parties on the roster that do not count.
std::vector<PartyName> missing(const Record& record, const Round& r);

bool quorum_complete(const Record& record, const Round& r);

// What a round that has its quorum is waiting for; empty if it lacks the quorum or is not waiting.
std::string waits_for(const Record& record, const Round& r, Instant now);

// Describes the first step, or the stage, in which two plans differ.
std::string first_difference(const Plan& a, const Plan& b);

// An upper bound of the record's encoded size, computed from counts, with names and texts at the longest that api/
// allows. Joins are checked with it against Settings::record_bytes_max.
std::size_t weight(const Record& record);
std::size_t weight_of_joining(const Plan* opens);  // what a join may add; `opens`: the plan of a new round

// The round that holds the target, or nullptr.
const Round* holder(const Record& record);

// Whether the event reports that an applier's lease expired, so that its round must be recovered.
bool lost_an_applier(const Event& event);
inline constexpr std::string_view kLeaseOfApplierOver =
    "the lease of the applier ";  // a prefix of that event's stored text

// Ends the outcome's message wherever the daemon itself declares a round INDETERMINATE. Stored records contain it.
inline constexpr char kResolveAdvice[] = "; look at the database, then: syzygy resolve";

// "the applier eu-west", or "an unknown applier". REQUIRES: the round has a last run.
std::string lost_applier(const Round& round);

}  // namespace syzygy::round
