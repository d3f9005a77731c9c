// keywords.h - questions about the words of an SQL text that need no parse tree. Strings and comments are not words.
//
// Keywords are given in upper case. Pure; accepts any bytes.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

// Without its leading blanks and comments.
std::string_view from_first_token(Dialect dialect, std::string_view text);
// As it is written; empty if there is none.
std::string_view first_token(Dialect dialect, std::string_view text);
// The words and quoted names in order, each as the database stores a name.
std::vector<std::string> names_in(Dialect dialect, std::string_view code);
// The values of its strings. An E'...' is read as written.
std::vector<std::string> string_values(Dialect dialect, std::string_view code);
bool begins_with(Dialect dialect, std::string_view code, std::initializer_list<std::string_view> keywords);
// Whether the token at that position, from 0, is one of the keywords.
bool has_keyword_at(Dialect dialect, std::string_view text, std::size_t position,
                    std::initializer_list<std::string_view> keywords);
// The byte at which the keyword first occurs; npos if it does not.
std::size_t find_keyword(Dialect dialect, std::string_view text, std::string_view keyword);
// Whether PostgreSQL text has one of the names. It also looks into `depth` levels of strings.
bool has_any_name(std::string_view text, std::span<const std::string> names, int depth = 0);
// Whether the text has CREATE `kind` [IF NOT EXISTS] [SCHEMA.]`name`.
bool creates_object(Dialect dialect, std::string_view text, std::string_view kind, std::string_view name);
// Whether a PostgreSQL statement has IF [NOT] EXISTS, or WITH (...).
bool has_conditions_or_options(std::string_view statement);

}  // namespace syzygy::migration
