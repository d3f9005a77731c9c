// keywords.h - questions about the words of an SQL text that need no parse tree. Strings and comments are not words.
//
// Keywords are given in upper case. Pure; accepts any bytes.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

// Without its leading blanks and comments.
std::string_view from_first_token(Dialect dialect, std::string_view text);
// Whether the token at that position, from 0, is one of the keywords.
bool has_keyword_at(Dialect dialect, std::string_view text, std::size_t position,
                    std::initializer_list<std::string_view> keywords);
// The byte at which the keyword first occurs; npos if it does not.
std::size_t find_keyword(Dialect dialect, std::string_view text, std::string_view keyword);
// Whether PostgreSQL text has one of the names. It also looks into `depth` levels of strings.
bool has_any_name(std::string_view text, std::span<const std::string> names, int depth = 0);

}  // namespace syzygy::migration
