// text_decoding.h - decodes a small hand-edited text file, such as a token, a password or a list.
//
// Editors may add a byte-order mark, end lines with CR LF, or save as UTF-16; `echo` adds a line break. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "base/text.h"

namespace syzygy {

// Removes a UTF-8 byte-order mark and converts CR LF to LF. The error is a predicate, to follow the file's name.
inline std::expected<std::string, std::string> decode_text(std::string_view bytes) {
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    return std::unexpected("is UTF-16; save it as UTF-8");
  }
  if (bytes.contains('\0')) return std::unexpected("contains NUL bytes, as UTF-16 does; save it as UTF-8 text");
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.remove_prefix(3);
  std::string text;
  text.reserve(bytes.size());
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (bytes[i] != '\r' || (i + 1 < bytes.size() && bytes[i + 1] != '\n')) text.push_back(bytes[i]);
  }
  return text;
}

// Strips surrounding blanks and empty lines.
inline std::string_view only_line(std::string_view text) { return trim(text, " \t\n"); }

}  // namespace syzygy
