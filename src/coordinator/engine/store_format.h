// store_format.h - records in a shared store that its daemons may write the newest record format.
//
// This daemon does not read the key. A daemon of 0.8.0 does, and refuses every feature that a lower format cannot hold.
#pragma once

#include <string_view>

#include "base/result.h"
#include "store/store.h"

namespace syzygy::engine {

inline constexpr std::string_view kFormatKey = "store/format";

// Returns whether the store had a lower format, or none. It never lowers one, and leaves an embedded store alone. It
// blocks on the store, and returns its errors.
Result<bool> raise_format(store::Store& store);

}  // namespace syzygy::engine
