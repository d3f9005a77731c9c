// phrase.h - matches text against a message template, and copies only the parts that the template declares safe.
//
// A template is literal text with placeholders. A placeholder takes at most kPlaceholderBytesMax bytes of one line, and
// ends where the literal text after it first occurs. There is no backtracking. Pure.
//
//   {n}       digits
//   {time}    a duration such as "1 min 5 s"
//   {name}    an SQL identifier, possibly qualified
//   {type}    the name of an SQL type, such as "character varying(5)"
//   {word}    anything but blanks
//   {text}    anything; only for text that the client wrote itself
//   {()}      the same, in balanced parentheses
//   {quoted}  what is between quotes: copied if it is a {name}, otherwise replaced with "..."
//   {*}       the rest of the text, replaced with "..."
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace syzygy {

inline constexpr std::size_t kPlaceholderBytesMax = 400;

struct PhraseMatch {
  std::string kept;
  std::string_view rest;  // of the text, after the match
};

// Matches at the start of `text`.
std::optional<PhraseMatch> match_phrase(std::string_view phrase, std::string_view text);
// Matches all of `text`, and returns what is kept.
std::optional<std::string> match_whole(std::string_view phrase, std::string_view text);

}  // namespace syzygy
