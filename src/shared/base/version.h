// version.h - the version of this build, from CMakeLists.txt.
#pragma once

#include <string_view>

namespace syzygy {

inline constexpr std::string_view kVersion = SYZYGY_VERSION;

}  // namespace syzygy
