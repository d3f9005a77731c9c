// utf8.h - the boundaries of characters in UTF-8. Accepts any bytes; name.h validates them. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace syzygy {

constexpr bool continues_character(char byte) { return (static_cast<unsigned char>(byte) & 0xC0U) == 0x80U; }

constexpr bool inside_character(std::string_view text, std::size_t at) {
  return at < text.size() && continues_character(text[at]);
}

constexpr std::size_t character_count(std::string_view text) {
  return text.size() - static_cast<std::size_t>(std::ranges::count_if(text, continues_character));
}

// The offset of the character that contains the byte `at`.
constexpr std::size_t character_start(std::string_view text, std::size_t at) {
  while (at > 0 && inside_character(text, at)) --at;
  return at;
}

// The offset of the character at `position`, which counts from 1 as PostgreSQL does. At most the size of `text`.
constexpr std::size_t character_offset(std::string_view text, std::size_t position) {
  std::size_t at = 0;
  for (; position > 1 && at < text.size(); --position) {
    ++at;
    while (inside_character(text, at)) ++at;
  }
  return at;
}

// The longest prefix of at most `bytes` that splits no character.
constexpr std::string_view whole_characters(std::string_view text, std::size_t bytes) {
  return text.substr(0, character_start(text, bytes));
}

}  // namespace syzygy
