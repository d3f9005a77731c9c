// step_order.h - the order of migration IDs.
#pragma once

#include <compare>
#include <string_view>

#include "base/ids.h"

namespace syzygy {

// Compares runs of digits by their value and everything else by byte, so "4" and "0004" are the same migration.
std::weak_ordering compare_ids(std::string_view a, std::string_view b);
inline bool same_id(const StepId& a, const StepId& b) { return compare_ids(a.value, b.value) == 0; }

}  // namespace syzygy
