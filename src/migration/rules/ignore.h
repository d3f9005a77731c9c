// ignore.h - the comment by which an author says that a finding is known, and why it stays. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "migration/rules/rule.h"

namespace syzygy {

// -- syzygy:ignore RULE, RULE because REASON: for the statement that follows, or holds it; ignore-file: for the file.
struct Ignore {
  std::vector<const Rule*> rules;
  std::vector<bool> used;  // by rule
  std::vector<std::string> unknown;
  std::string because;  // empty: there is none, and the ignore counts for nothing
  bool file = false;
  Place place;
  std::size_t length = 0;
};

// Nullopt: it is another comment.
std::optional<Ignore> read_ignore(const Comment& comment);

}  // namespace syzygy
