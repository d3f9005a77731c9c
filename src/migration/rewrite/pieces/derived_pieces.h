// derived_pieces.h - a new column that is computed from the other columns of its row, while both releases write. Pure.
#pragma once

#include <string>

#include "migration/rewrite/context.h"
#include "migration/rewrite/conversion.h"

namespace syzygy::migration::recipes {

// `action` is an UPDATE of that column alone, `value` holds for every row, and `conversion` is its analysis.
Replacement derive_column(const Context& context, const Action& action, const std::string& value,
                          const Conversion& conversion);

}  // namespace syzygy::migration::recipes
