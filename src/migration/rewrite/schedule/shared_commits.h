// shared_commits.h - finds the statements that are correct only if they commit together, as they do in the author's
// file, and gives their pieces one Piece::commit_group.
//
// The schedule puts a group in one transaction, and check_files() refuses a group that it had to divide. Some groups
// decide stages and others depend on them, so the functions are declared in the order in which they must be called.
// Pure; PostgreSQL only.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Keeps the recipes from turning a fill into batches if a trigger takes over from it, as in the first example below.
// Call it before the statements are cut into pieces.
void keep_fills_whole_for_triggers(SplitDraft& draft);

// Groups the following. Call it before assign_stages(), because an answer about the last one sets its stage.
//
// - A fill, the statement whose lock covers it, and the trigger that takes over from it. A write between them would be
//   missed:  ADD COLUMN handle; UPDATE users SET handle = ...; CREATE TRIGGER set_handle ...
// - A LOCK, and the later statements that use rows and that no recipe has replaced:
//   LOCK orders; INSERT INTO archive SELECT * FROM orders; DELETE FROM orders
// - A routine, and the drop of an overload whose calls it would make ambiguous:
//   CREATE FUNCTION gross(net int, rate int DEFAULT 2) ...; DROP FUNCTION gross(int)
//
// Errors: SPLIT_STAGE_NEEDED.
Result<void> group_dependent_statements(SplitDraft& draft);

// Groups the renames that pass an index's name on, so that the name is never missing:
//   ALTER INDEX by_name RENAME TO by_name_old; ALTER INDEX by_name_new RENAME TO by_name
// Call it after assign_stages(), because only renames of one stage are grouped, and before hold_marked_stage(), which
// then moves both or neither.
void group_index_renames(SplitDraft& draft);

// In a file with a stage marker, groups the code that it replaces with the changes to the rows that this code uses:
//   CREATE OR REPLACE FUNCTION price_in_cents() ...; UPDATE prices SET amount = amount * 100
// Call it after hold_marked_stage(), because only the pieces that end up in the marked stage are grouped.
void group_replaced_code(SplitDraft& draft);

// A view that is created again may follow a replaced constraint of its tables, and its DROP must wait with it. Call it
// once the stages are final.
void group_recreated_views(SplitDraft& draft);

}  // namespace syzygy::migration
