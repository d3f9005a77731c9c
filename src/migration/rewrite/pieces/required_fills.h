// required_fills.h - before SET NOT NULL, the fills of its column run again for the rows that are still NULL.
//
// NULL is not a value of such a column, so that overwrites nothing. The pieces belong to the SET NOT NULL: in an
// earlier migration, a post-deploy step would hold back the ones in between. Pure; PostgreSQL only.
#pragma once

#include <span>
#include <string>

#include "migration/rewrite/context.h"

namespace syzygy::migration::recipes {

// A post-deploy backfill. REQUIRES: `value` reads only its own row.
Piece fill_nulls_late(const Context& context, const ObjectName& table, const std::string& column,
                      const std::string& value);

// Remembers the current statement if it is an UPDATE whose pieces leave out old code's later inserts.
void note_unfinished_fill(const Context& context, const Pieces& pieces);

// Repeats those statements, and the ones in earlier migrations of the branch. Asks if the release would need a fill
// that cannot be repeated.
Result<Pieces> finish_fills(const Context& context, const Action& required);

// The same, if the current statement meets the NULLs first: it adds CHECK (c IS NOT NULL), or deletes or fills the rows
// that are left. `pieces` are its own.
Result<void> finish_fills_before(const Context& context, Pieces& pieces);

// Whether a later statement, or one of those migrations, keeps NULL out of the column.
bool becomes_required(const Context& context, const ObjectName& table, const std::string& column,
                      std::span<const Migration> later);

}  // namespace syzygy::migration::recipes
