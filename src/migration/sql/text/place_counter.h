// place_counter.h - converts ascending offsets to lines and columns in one pass over the text.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/utf8.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

class PlaceCounter {
 public:
  PlaceCounter(std::string_view text, Place start) : text_(text), place_(start) {}

  // REQUIRES: `offset` is not less than the previous one.
  Place advance(std::size_t offset) {
    std::string_view passed = text_.substr(position_, offset - position_);
    position_ = offset;
    if (const auto last = passed.rfind('\n'); last != std::string_view::npos) {
      place_.line += static_cast<std::size_t>(std::ranges::count(passed, '\n'));
      place_.column = 1;
      passed.remove_prefix(last + 1);
    }
    place_.column += character_count(passed);
    return place_;
  }

  [[nodiscard]] std::size_t offset() const { return position_; }

 private:
  std::string_view text_;
  std::size_t position_ = 0;
  Place place_;
};

}  // namespace syzygy::migration
