// ignore.h - parses the comment that suppresses a finding and gives the reason. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// -- syzygy:ignore RULE, RULE because REASON applies to the following or enclosing statement; ignore-file to the file.
struct Ignore {
  std::vector<const Rule*> rules;
  std::vector<bool> used;  // by rule
  std::vector<std::string> unknown;
  std::string because;  // if empty, the ignore has no effect
  bool file = false;
  Place place;
  std::size_t length = 0;

  // The position in `rules` of the one that suppresses that rule's findings; nullopt if there is none.
  [[nodiscard]] std::optional<std::size_t> covering(const Rule& rule) const;
};

// Nullopt for any other comment.
std::optional<Ignore> read_ignore(const Comment& comment);

}  // namespace syzygy::migration
