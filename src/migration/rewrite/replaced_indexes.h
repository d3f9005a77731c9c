// replaced_indexes.h - an index that is dropped before a type change and created again after it, as PostgreSQL requires
// if its predicate or expression does not suit the new type.
//
// The table would lack it in between. The type change builds the new index on its copy of the column instead. Pure.
#pragma once

#include <vector>

#include "migration/rewrite/restate.h"

namespace syzygy::migration {

// Removes the statements that drop and create those indexes.
std::vector<ReplacedIndex> take_replaced_indexes(const SplitDraft& draft, std::vector<Restated>& statements);

}  // namespace syzygy::migration
