// key_choice.h - decides whether a table allows a statement to run in batches, and along which key. Pure.
//
// Batches are ranges of a key. Each row is in exactly one of them as long as its key does not change, and the result
// equals that of the whole statement as long as no row depends on another.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "db/backfilling.h"

namespace syzygy::migration {

// The key's columns, or why there is none and what to do. `wanted` is the key that must be used, if it is not empty.
std::expected<std::vector<std::string>, std::string> choose_key(Dialect dialect, const BatchedStatement& statement,
                                                                const TableFacts& table,
                                                                const std::vector<std::string>& wanted);

}  // namespace syzygy::migration
