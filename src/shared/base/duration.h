// duration.h - parses the durations in flags, configuration files and URLs, and formats those in messages. Pure.
//
// A duration is one or more whole numbers, each followed by a unit (ms, s, m, h or d): "500ms", "2h", "1h30m". Zero
// needs no unit.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/time.h"

namespace syzygy {

struct DurationRules {
  Duration max = Duration::max();  // inclusive
  bool bare_seconds = false;       // accept a number without a unit, such as "45", as seconds
};

enum class DurationError : std::uint8_t {
  kMalformed,
  kTooLong,  // well-formed, but above DurationRules::max
};

std::expected<Duration, DurationError> parse_duration(std::string_view text, const DurationRules& rules);

// Rounded: "450 ms", "4 min 50 s", "3 h".
std::string readable_duration(Duration time);

}  // namespace syzygy
