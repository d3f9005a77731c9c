// white_space.h - forms of an SQL text that editors and commit hooks do not change. Pure; accepts any bytes.
#pragma once

#include <string>
#include <string_view>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

// Removes the blanks at the end of each line, except within strings and quoted names, and ends the text with one line
// break. Every token keeps its line and column.
std::string without_trailing_blanks(Dialect dialect, std::string_view text);
// The same, but also within strings.
std::string without_any_trailing_blanks(std::string_view text);

// Equal for two texts that differ only in comments and white space.
std::string token_text(Dialect dialect, std::string_view text);

}  // namespace syzygy::migration
