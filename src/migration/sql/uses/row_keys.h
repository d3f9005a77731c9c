// row_keys.h - the constants by which a statement of PostgreSQL selects all the rows that it reaches in a table. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

struct KeyColumn {
  std::string table;  // without its schema
  std::string name;
  bool is_integer = false;           // otherwise text that is compared byte by byte
  std::vector<std::string> columns;  // of the table, in order
  std::set<std::string> drawn;       // the columns of its other unique keys, which sequences fill
};

struct RowKeys {
  std::set<std::string> keys;
  bool inserts = false;
};

// The keys of the rows that it reads, inserts, updates or deletes. Nullopt if it names the table without such
// constants, does not name it, or assigns a key.
std::optional<RowKeys> row_keys_of(std::string_view statement, const KeyColumn& key);

}  // namespace syzygy::migration
