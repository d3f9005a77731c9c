#include "base/escaping.h"

#include <algorithm>

#include "base/name.h"

namespace syzygy {
namespace {

bool is_control(std::string_view character) {
  const auto first = static_cast<unsigned char>(character.front());
  if (character.size() == 1) return first < 0x20 || first == 0x7F;
  if (character.size() == 2) return first == 0xC2 && static_cast<unsigned char>(character[1]) < 0xA0;
  return character == "\u2028" || character == "\u2029";
}

// No early exit, so that the compiler can vectorise the loop.
bool has_any(std::string_view text, auto is_strange) {
  unsigned char strange = 0;
  for (const char c : text) strange |= static_cast<unsigned char>(is_strange(c));
  return strange != 0;
}

}  // namespace

std::string sanitize_line(std::string_view text) {
  // Fast path: printable ASCII.
  if (!has_any(text, [](char c) { return c < 0x20 || c >= 0x7F; })) return std::string(text);
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    std::size_t size = 1;
    while (size <= std::min<std::size_t>(4, text.size()) && !is_utf8(text.substr(0, size))) ++size;
    const bool valid = size <= std::min<std::size_t>(4, text.size());
    if (!valid) size = 1;
    const std::string_view character = text.substr(0, size);
    if (!valid) {
      out.push_back('?');
    } else if (is_control(character)) {
      out.push_back(' ');
    } else {
      out += character;
    }
    text.remove_prefix(size);
  }
  return out;
}

std::string sanitize_text(std::string_view text) {
  const auto is_strange = [](char c) { return (c < 0x20 && c != '\n' && c != '\t') || c >= 0x7F; };
  if (!has_any(text, is_strange)) return std::string(text);
  std::string out;
  out.reserve(text.size());
  for (std::size_t begin = 0; begin <= text.size();) {
    std::size_t end = begin;
    while (end < text.size() && text[end] != '\n' && text[end] != '\t') ++end;
    out += sanitize_line(text.substr(begin, end - begin));
    if (end < text.size()) out.push_back(text[end]);
    begin = end + 1;
  }
  return out;
}

}  // namespace syzygy
