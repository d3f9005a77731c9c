// escaping.h - sanitises external text, such as a name in a file or a parser's error, for use in messages.
//
// Unlike ascii_excerpt() (name.h), which is for arbitrary bytes, these functions keep non-ASCII letters.
#pragma once

#include <string>
#include <string_view>

namespace syzygy {

// Returns one line of valid UTF-8: control characters (C0, DEL, C1, U+2028/9) become spaces, and invalid bytes become
// question marks.
std::string sanitize_line(std::string_view text);

// Like sanitize_line(), but keeps line breaks and tabs. For multi-line text and terminal output.
std::string sanitize_text(std::string_view text);

}  // namespace syzygy
