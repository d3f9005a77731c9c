// relayed.h - the presences that an applier reports on behalf of instances that it has seen in the database
// (PROTOCOL.md, "Unreported instances"). The gate treats them like any other. Pure.
#pragma once

#include <string_view>

#include "base/time.h"

namespace syzygy::round {

// Of their IDs. It sorts after the random ID of an instance, so one page of the list has them all.
inline constexpr std::string_view kRelayedPrefix = "via-database-";

// A release whose lock has been free for this long has stopped. Another instance would have taken it over.
inline constexpr Duration kLockTakeoverMax{15'000};

inline bool is_relayed(std::string_view instance) { return instance.starts_with(kRelayedPrefix); }

}  // namespace syzygy::round
