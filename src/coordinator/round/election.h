// election.h - chooses the applier, from the record alone.
//
// elect() runs once at the end of each step, after leases have expired and commands have been applied.
#pragma once

#include "round/draft.h"
#include "round/round.h"

namespace syzygy::round {

// The party's newest live incarnation in `round`, preferring a process to a vote; nullptr if there is none.
const Member* counting_member(const Round& round, const PartyName& party);

// The member that would be elected if `round` moved from GATHERING to ELECTED now, or nullptr. It is counted, may apply
// and has not just declined. The member whose join completed the quorum is preferred, because it is known to be alive;
// otherwise the newest.
const Member* first_applier(const Record& record, const Round& round, Instant now);

// The member that could take over a RECOVERING round, or nullptr. It is live, may apply, has not just declined, and has
// every remaining step. Any member is preferred to the lost applier, then the one with more of the plan, then the
// newest.
const Member* heir(const Round& round, Instant now);

// A guest or live member that could check the target for a RECOVERING round without an heir, or nullptr.
const Member* settler(const Record& record, const Round& round, Instant now);

// Elects an applier if one is due, or ends a recovery that no member can continue.
void elect(Draft& draft);

}  // namespace syzygy::round
