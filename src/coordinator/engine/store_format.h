// store_format.h - the highest record format that the daemons of a store may write (round/format.h).
//
// Released daemons do not announce their version, so a shared store that has records keeps the highest format among
// them until an operator raises it. Both functions block on the store, and return its errors.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "store/store.h"

namespace syzygy::engine {

inline constexpr std::string_view kFormatKey = "store/format";

// The format that the bytes under kFormatKey name, limited to those that this daemon knows.
std::size_t parse_format(std::string_view bytes);

// Determines the format, and records it if the store accepts writes. New and embedded stores get the newest.
Result<std::size_t> settle_format(store::Store& store);

// Running daemons adopt it within one poll. It never lowers the format.
Result<void> raise_format(store::Store& store, std::size_t format);

}  // namespace syzygy::engine
