// directives.h - recognises misspelled Syzygy markers and the directives of other tools.
//
// If a capital letter, a space or an invisible character hid a down marker, the down migration would run as part of the
// up migration. So this file matches loosely, and the readers, which match exactly, reject whatever only this file
// recognises. Pure; accepts any UTF-8.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

// The start of a comment, normalised for comparison: without -- or /*, with whitespace collapsed and zero-width
// characters removed, and cut to a few hundred bytes. "--\u00a0Syzygy :down" -> "Syzygy :down"
std::string words_of_comment(std::string_view comment);

// The likely intent of a comment that begins with "syzygy".
struct AlmostOurs {
  std::string meant;     // "syzygy:stage post_deploy"; empty if no marker is close
  bool certain = false;  // false if it could be the second line of an ordinary sentence
};
// `words` is from words_of_comment(). Nullopt unless it begins with "syzygy", or a misspelling of it before a colon.
std::optional<AlmostOurs> almost_ours(std::string_view words);

// A section directive of another tool.
struct ForeignDirective {
  std::string_view tool;        // "goose"
  std::string_view format;      // its --format name; empty if the format is not supported
  std::string_view spelled;     // the exact prefix that the tool requires; empty if it is lenient
  bool only_a_heading = false;  // like "-- Down": a directive only between statements
};
std::optional<ForeignDirective> foreign_directive(std::string_view words);

}  // namespace syzygy::migration
