// utf8.h - the boundaries and values of characters in UTF-8. Accepts any bytes; name.h validates them. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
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

// Decodes one code point at the front of `bytes` and removes it. False if it is malformed.
// REQUIRES: `bytes` is not empty.
inline bool next_code_point(std::string_view& bytes, std::uint32_t& point) {
  const auto lead = static_cast<unsigned char>(bytes.front());
  const std::size_t size = lead < 0x80 ? 1 : lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
  if ((lead >= 0x80 && lead < 0xC2) || lead > 0xF4 || bytes.size() < size) return false;
  point = size == 1 ? lead : lead & (0x7Fu >> size);
  for (std::size_t i = 1; i < size; ++i) {
    const auto byte = static_cast<unsigned char>(bytes[i]);
    if ((byte & 0xC0) != 0x80) return false;
    point = (point << 6) | (byte & 0x3Fu);
  }
  static constexpr std::uint32_t kSmallest[] = {0, 0, 0x80, 0x800, 0x10000};
  if (point < kSmallest[size] || point > 0x10FFFF || (point >= 0xD800 && point <= 0xDFFF)) return false;
  bytes.remove_prefix(size);
  return true;
}

}  // namespace syzygy
