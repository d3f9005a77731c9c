// text_decoding.h - undoes what editors add to a text file, such as a migration, a token or a list.
//
// Editors may add a byte-order mark, end lines with CR LF, or save as UTF-16; `echo` adds a line break. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "base/text.h"

namespace syzygy {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Whether the file starts with the byte-order mark of UTF-16, as one that Windows PowerShell writes does.
constexpr bool is_utf16(std::string_view bytes) {
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
}

// Removes a UTF-8 byte-order mark and converts CR LF to LF. Stored checksums are taken of the result.
inline std::string normalize_text(std::string bytes) {
  if (bytes.starts_with(kByteOrderMark)) bytes.erase(0, kByteOrderMark.size());
  if (!bytes.contains('\r')) return bytes;
  std::string text;
  text.reserve(bytes.size());
  for (const char c : bytes) {
    if (c == '\n' && text.ends_with('\r')) text.pop_back();
    text.push_back(c);
  }
  return text;
}

// The same for a small file that must be text. The error is a predicate, to follow the file's name.
inline std::expected<std::string, std::string> decode_text(std::string_view bytes) {
  if (is_utf16(bytes)) return std::unexpected("is UTF-16; save it as UTF-8");
  if (bytes.contains('\0')) return std::unexpected("contains NUL bytes, as UTF-16 does; save it as UTF-8 text");
  if (bytes.ends_with('\r')) bytes.remove_suffix(1);
  return normalize_text(std::string(bytes));
}

// Strips surrounding blanks and empty lines.
inline std::string_view only_line(std::string_view text) { return trim(text, " \t\n"); }

}  // namespace syzygy
