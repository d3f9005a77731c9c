// release_name.h - shortens the names of releases for display. Commands and JSON always have the whole name. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace syzygy {

// Shortens a SHA-1 or SHA-256 commit hash in the name as Git does: "main-1a2b3c4".
inline std::string abbreviated(std::string_view release) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  constexpr std::size_t kShownDigits = 7;
  std::string shown;
  while (!release.empty()) {
    const std::size_t digits = std::min(release.find_first_not_of(kHexDigits), release.size());
    const std::size_t length = std::max<std::size_t>(digits, 1);
    shown += release.substr(0, digits == 40 || digits == 64 ? kShownDigits : length);
    release.remove_prefix(length);
  }
  return shown;
}

inline std::string abbreviated(const ReleaseName& release) { return abbreviated(release.value); }

}  // namespace syzygy
