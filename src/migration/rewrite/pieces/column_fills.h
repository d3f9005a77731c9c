// column_fills.h - the fills of a new column that need no question, because a trigger or a default covers what old
// code writes afterwards. Pure.
#pragma once

#include <cstddef>
#include <optional>

#include "migration/rewrite/context.h"
#include "migration/sql/editing/update_text.h"

namespace syzygy::migration::recipes {

// That statement of the migration, if it is an UPDATE whose assignments can run one at a time.
std::optional<UpdateText> separable_update(const Context& context, std::size_t statement);

// `action` assigns only that column. Nullopt if its fill needs the author's decision.
Replacement fill_column(const Context& context, const Action& action, const UpdateText& update,
                        const UpdateText::Assignment& assignment);

}  // namespace syzygy::migration::recipes
