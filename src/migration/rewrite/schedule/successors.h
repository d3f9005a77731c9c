// successors.h - keeps what the database enforces in place until its successor exists; see schema/protections.h.
//
// A removal waits for its successors, in their stage. If a successor needs the old protection to be gone, the two are
// swapped in one transaction, together with the statements between them that need it too. schedule.cpp orders the
// pieces accordingly. The functions are declared in the order in which they must be called. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <set>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Sets Piece::replacements and Piece::adds_successor. REQUIRES: the pieces are in the migration's order.
void find_successors(SplitDraft& draft);

// Gives a removal and its successors stages that allow their order. Call it once before assign_stages(), and again
// after hold_marked_stage(), when the neutral pieces are `placed` too. Errors: SPLIT_STAGE_NEEDED.
Result<void> align_successors(SplitDraft& draft, bool placed);

// The lines of the successors that are built or validated in a step of their own, although they must be swapped in.
// Their recipe has another form for that; see SplitOptions::swapped. REQUIRES: assign_rounds().
std::set<std::size_t> lines_to_swap(const SplitDraft& draft);

// Refuses what could not be placed. REQUIRES: the files are formed.
Result<void> check_successors(const SplitDraft& draft);

}  // namespace syzygy::migration
