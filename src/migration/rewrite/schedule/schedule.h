// schedule.h - decides the stage of pieces that have none of their own, and the transaction in which each piece runs.
//
// REQUIRES, for all functions: the pieces are in the order of the migration, with their analyses and footprints. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "migration/rewrite/piece.h"
#include "migration/schema/schema.h"

namespace syzygy::migration {

// Sets the stage of neutral pieces, and of those that must stay with the swap of a column or a constraint.
void assign_stages(std::vector<Piece>& pieces, const Schema& before);

// An index that takes the name of another waits until that one is dropped or renamed, after the deployment.
// REQUIRES: assign_stages().
void rename_indexes_after_drops(std::vector<Piece>& pieces);

// Sets Piece::round, and may reorder independent pieces. Within a stage, rounds run in order; within a round, one
// transaction runs first, then each piece that must run outside a transaction. After the deployment, what can
// fail runs before what the previous release would miss, unless it depends on that.
void assign_rounds(std::vector<Piece>& pieces, const Schema& before);

// Why `earlier`, a post-deploy piece, cannot run after `later`; empty if it can. `before`: the schema before the
// migration.
std::string why_not_after(const Piece& earlier, const Piece& later, const Schema& before);

// Whether everything that a repeated UPDATE uses still exists after the deployment. REQUIRES: assign_stages().
bool can_repeat(const std::vector<Piece>& pieces, const Piece& repeat);

// The earlier piece that drops, or renames away, what had the name of what pieces[index] creates; nullptr if none does.
const Piece* made_room_for(const std::vector<Piece>& pieces, std::size_t index);

}  // namespace syzygy::migration
