// moved_pieces.h - new columns that replace old ones, and that are copied in both directions while both releases write.
// move.h has the rule. Pure.
#pragma once

#include <string>

#include "migration/rewrite/context.h"
#include "migration/rewrite/sql/conversion.h"

namespace syzygy::migration::recipes {

// As derive_column(), but nullopt if the column has no way back. Columns that share an old one share a bridge, so all
// but the last of them get no pieces.
Replacement move_column(const Context& context, const Action& action, const std::string& value,
                        const Conversion& conversion);

// Call it after the recipes of each statement. Refuses a fill that has a --reverse, but that no trigger keeps current.
Result<void> check_moved(const Context& context);

}  // namespace syzygy::migration::recipes
