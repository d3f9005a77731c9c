// rematch_query.h - the PostgreSQL query that counts the rows which a finished backfill would change again. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// If there are such rows up to `last_key` (see join_key()), the query returns their number, and the number of matches
// that it has read, which a join can multiply. It stops at `limit` matches.
// Nullopt unless `backfill` is an UPDATE whose condition reads a column that it assigns.
std::optional<std::string> rematch_query(std::string_view backfill, const std::vector<std::string>& key_columns,
                                         std::string_view last_key, std::size_t limit);

}  // namespace syzygy::migration
