// order.h - finds the repeatable migrations that Flyway runs in another order.
//
// Flyway compares descriptions as text, with spaces for underscores. Syzygy compares IDs, with numbers by value, and
// cannot follow Flyway, because the order is in the plan hash of 0.8.0. Pure.
#pragma once

#include <span>
#include <vector>

#include "migration/rules/repeatables/repeatables.h"

namespace syzygy::migration::repeatables {

// At most one for each pending file, and only where the order may matter. REQUIRES: as judge().
std::vector<Diagnostic> judge_order(Dialect dialect, std::span<const Migration> directory,
                                    std::span<const Pending> pending);

}  // namespace syzygy::migration::repeatables
