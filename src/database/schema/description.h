// description.h - a database's schema as plain values, and as the text of a schema file. Pure.
//
// Two schemas that mean the same have equal descriptions within one major version of PostgreSQL, also after a dump and
// restore. A description has no rows, comments, tablespaces or column order.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::schema {

struct Key {
  std::string kind;  // "table", "function"; of a part: "column", "index", "grant"
  std::string name;  // as SQL spells it; empty for a part that an object has at most once

  friend auto operator<=>(const Key&, const Key&) = default;
};

struct Object {
  std::string definition;  // without the parts; may be empty, or have several lines
  std::map<Key, std::string> parts = {};
  std::string owner = {};  // differs between environments, so it is neither printed nor compared
};

struct Description {
  migration::Dialect dialect = migration::Dialect::kPostgres;
  int major = 0;  // of PostgreSQL
  std::map<Key, Object> objects = {};
  std::vector<std::string> invalid_indexes = {};  // no query uses them, so they are not among the objects
};

// "table public.users"
std::string to_string(const Key& key);

// A header, and then a paragraph for each object with a line for each part.
std::string to_text(const Description& description);

// The major version in the header of such a text, which is 0 for SQLite. nullopt if it is another text.
std::optional<int> major_version_in(std::string_view text);

}  // namespace syzygy::schema
