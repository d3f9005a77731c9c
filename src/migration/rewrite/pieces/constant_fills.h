// constant_fills.h - an UPDATE that gives new columns a constant runs in batches, before the deployment.
//
// Afterwards it would overwrite what new code has written. A temporary default cannot replace it, because that fires no
// trigger and does not reach a logical subscriber. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "migration/rewrite/context.h"
#include "migration/rewrite/draft.h"

namespace syzygy::migration::recipes {

// Whether that statement would get these pieces, if earlier migrations of the branch have added its columns.
bool is_constant_fill(const SplitDraft& draft, std::size_t statement);

// `sql` is the current statement, or what remains of it. Nullopt if batches could give another result, or if the author
// has accepted the lock. REQUIRES: no running code knows the columns that `action` assigns.
std::optional<Pieces> fill_constant_in_batches(const Context& context, const Action& action, const std::string& sql);

}  // namespace syzygy::migration::recipes
