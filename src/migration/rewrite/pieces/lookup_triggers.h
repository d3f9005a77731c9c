// lookup_triggers.h - a trigger looks up a new required column for the rows that old code inserts, so that new code
// does not read NULL there.
//
// It must never fail an insert or store a wrong value. Whatever it cannot look up stays NULL, and the fill before SET
// NOT NULL covers that. An existing column gets no trigger, because old code's upserts would mistake its value for
// their own. Pure; PostgreSQL only.
#pragma once

#include "migration/rewrite/context.h"

namespace syzygy::migration::recipes {

// `pieces` are those of the current statement.
void add_lookup_triggers(const Context& context, Pieces& pieces);

}  // namespace syzygy::migration::recipes
