// name.h - validates the names of targets, parties, releases and barriers, and escapes untrusted text.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace syzygy {

inline constexpr std::size_t kNameBytesMax = 200;

// A name is 1 to kNameBytesMax bytes of valid UTF-8 without control characters (C0, DEL, C1), the separators U+2028/9,
// or leading or trailing spaces. `what` is the kind of name, for the message ("party", "target"). Errors:
// kInvalidArgument, reason NAME_INVALID, metadata "what". The message quotes at most 40 bytes, escaped.
Result<void> check_name(std::string_view what, std::string_view name);

// True for well-formed UTF-8: no overlong forms, no surrogates, nothing above U+10FFFF.
bool is_utf8(std::string_view bytes);

// Truncates to `bytes_max` bytes and escapes everything but printable ASCII as \xNN. Safe in a log line.
std::string ascii_excerpt(std::string_view bytes, std::size_t bytes_max = 40);

// Keeps printable UTF-8 and turns line breaks and tabs into spaces. Escapes as \xNN invalid UTF-8 and anything that
// could move a terminal's cursor or reorder its text.
std::string escape_controls(std::string_view bytes);

}  // namespace syzygy
