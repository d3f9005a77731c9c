// shared_commits.h - finds the statements that are correct only if they commit together, as they do in the author's
// file, and gives their pieces one Piece::commit_group:
//
// - a fill, the statement whose lock covers it, and the trigger that takes over from it;
// - a LOCK, and the later statements that use rows and that no recipe has replaced;
// - a trigger, and the later drop of another that fires on the same writes;
// - a routine, and the drop of an overload whose calls it would make ambiguous;
// - the renames that pass an index's name on to another index;
// - in a file with a stage marker, the code that it replaces, and the changes to the rows that this code uses.
//
// Pure; PostgreSQL only.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Keeps such a fill of new columns from the recipes. Call it before the statements are cut into pieces.
void keep_fills_whole_for_triggers(SplitDraft& draft);

// The first four kinds. Call it before assign_stages(). Errors: SPLIT_STAGE_NEEDED.
Result<void> group_dependent_statements(SplitDraft& draft);

// The fifth kind. Call it between assign_stages() and hold_marked_stage(), which then moves both renames or neither.
void group_index_renames(SplitDraft& draft);

// The last kind. REQUIRES: hold_marked_stage().
void group_replaced_code(SplitDraft& draft);

}  // namespace syzygy::migration
