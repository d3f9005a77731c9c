#include "base/duration.h"

#include <charconv>
#include <chrono>
#include <optional>

namespace syzygy {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

std::optional<Duration> duration_unit(std::string_view name) {
  if (name == "ms") return Duration{1};
  if (name == "s") return std::chrono::seconds{1};
  if (name == "m") return std::chrono::minutes{1};
  if (name == "h") return std::chrono::hours{1};
  if (name == "d") return std::chrono::days{1};
  return std::nullopt;
}

}  // namespace

std::expected<Duration, DurationError> parse_duration(std::string_view text, const DurationRules& rules) {
  const bool bare = text.find_first_not_of(kDecimalDigits) == std::string_view::npos;
  Duration total{0};
  bool too_long = false;  // reported last, so that malformed text is never called too long
  do {
    const std::string_view digits = text.substr(0, text.find_first_not_of(kDecimalDigits));
    text.remove_prefix(digits.size());
    const std::string_view name = text.substr(0, text.find_first_of(kDecimalDigits));
    text.remove_prefix(name.size());

    const bool zero = digits.find_first_not_of('0') == std::string_view::npos;
    const auto unit = duration_unit(bare && (rules.bare_seconds || zero) ? "s" : name);
    if (digits.empty() || !unit) return std::unexpected(DurationError::kMalformed);

    std::int64_t count = 0;
    const bool fits = std::from_chars(digits.data(), digits.data() + digits.size(), count).ec == std::errc();
    if (fits && count <= (rules.max - total) / *unit) {
      total += count * *unit;
    } else {
      too_long = true;
    }
  } while (!text.empty());
  if (too_long) return std::unexpected(DurationError::kTooLong);
  return total;
}

std::string readable_duration(Duration time) {
  const auto seconds = (time.count() + 500) / 1'000;
  if (time.count() < 1'000) return std::to_string(time.count()) + " ms";
  if (seconds < 60) return std::to_string(seconds) + " s";
  if (seconds >= 5'400) return std::to_string((seconds + 1'800) / 3'600) + " h";
  return std::to_string(seconds / 60) + " min" + (seconds % 60 == 0 ? "" : " " + std::to_string(seconds % 60) + " s");
}

}  // namespace syzygy
