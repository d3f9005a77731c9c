// shared_marker.h - the marker with which a tenant's migration may change shared objects. markers.cpp reads it.
#pragma once

#include <string_view>

#include "migration/source/source.h"

namespace syzygy::migration {

inline constexpr std::string_view kAllowSharedMarker = "allow-shared";

bool allows_shared(const Script& script);

}  // namespace syzygy::migration
