// keyed_rows.h - tells the rows of a table apart by the constants that statements give for its unique key.
//
// DELETE FROM settings WHERE key = 'fax' and the INSERT of 'theme' cannot affect each other, unless a trigger, a
// foreign key or a second unique key ties their rows together. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "migration/schema/schema.h"

namespace syzygy::migration {

struct KeyedRows {
  std::string column;
  std::set<std::string> keys;
  bool draws_numbers = false;  // from a sequence, so the order of two such statements shows in their rows
};

// All the rows of `table` that this INSERT, UPDATE or DELETE of PostgreSQL can read or write; nullopt if it may reach
// any. REQUIRES: names are qualified.
std::optional<KeyedRows> keyed_rows_of(const Schema& schema, const ObjectName& table, std::string_view statement,
                                       const Analysis& analysis);

// REQUIRES: both are of one table.
bool are_disjoint(const KeyedRows& first, const KeyedRows& second);

}  // namespace syzygy::migration
