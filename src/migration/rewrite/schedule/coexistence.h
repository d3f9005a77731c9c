// coexistence.h - which pieces can run while a replaced protection still exists, or before a swap has happened.
//
// To a footprint, any two changes of a table's constraints conflict. That would keep every removal in front of its
// successors. These functions prove such a conflict harmless; the ties of removals.h still hold. Pure.
#pragma once

#include "migration/rewrite/piece.h"

namespace syzygy::migration {

// Unlike DROP COLUMN, or a block.
bool only_removes_protections(const Piece& piece);

// What footprints do not show: `later` adds a foreign key that would bind to the replaced key, or makes a write that a
// replaced foreign key would reject or pass on.
bool needs_removal(const Piece& removal, const Piece& later);

// Whether `removal` only removes protections that have successors, and `later` works while those still exist.
bool can_outlast(const Piece& removal, const Piece& later);

// Whether one of the two is in a swap, and `later` can run first. So every index is built before the transaction that
// swaps the keys, and every validation follows it.
bool can_pass_swap(const Piece& earlier, const Piece& later);

}  // namespace syzygy::migration
