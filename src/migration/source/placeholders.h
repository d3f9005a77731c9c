// placeholders.h - substitutes placeholders in a migration's text, as Flyway, goose and tern do.
//
// Pure: the values are arguments. Values may be secret, so messages contain only names.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <string>
#include <string_view>

#include "migration/source/source.h"

namespace syzygy::migration {

// A placeholder that could not be substituted, and why.
struct Unfilled {
  std::size_t offset = 0;
  std::string what;  // "${table_prefix}"
  std::string why;
};
using FilledText = std::expected<std::string, Unfilled>;

struct FlywayPlaceholders {
  std::map<std::string, std::string> values;  // by lowercase name, since Flyway ignores case
  std::string prefix = "${";
  std::string suffix = "}";
  bool filled_in = true;  // placeholderReplacement
};
// Substitutes everywhere, including strings, function bodies and comments. Values are not expanded again.
FilledText fill_flyway(std::string_view text, const FlywayPlaceholders& placeholders);

// Substitutes line by line between `-- +goose ENVSUB ON` and `OFF`: $NAME, ${NAME}, ${NAME:-else}, ${NAME-else},
// ${NAME?why} and ${NAME:from:length}; $$ and \$ are a dollar sign. Unlike in goose, an unset variable without a
// fallback is an error, since one cluster could otherwise silently run different SQL.
FilledText fill_goose(std::string_view text, const std::map<std::string, std::string>& environment);

// The checksum of a text with placeholders: half identifies the file, and half the substituted text. A file therefore
// counts as unchanged when its values change (same_file()), but clusters with different values have different plans.
std::string content_of_filled(std::string_view as_written, std::string_view as_filled);

}  // namespace syzygy::migration
