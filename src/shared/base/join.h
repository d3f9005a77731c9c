// join.h - lists and counts in text. Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace syzygy {

// The separator is left out while `list` is empty.
inline void append_item(std::string& list, std::string_view separator, std::string_view item) {
  if (!list.empty()) list += separator;
  list += item;
}

// `text_of` is a function or a member, as in the algorithms of std::ranges.
template <class Range, class TextOf = std::identity>
std::string join_text(const Range& items, std::string_view separator, TextOf text_of = {}) {
  std::string list;
  for (std::string_view before; const auto& item : items) {
    list.append(before).append(std::invoke(text_of, item));
    before = separator;
  }
  return list;
}

// "1 file", "2 files"
inline std::string quantity(std::size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

}  // namespace syzygy
