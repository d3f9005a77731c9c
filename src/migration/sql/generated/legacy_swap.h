// legacy_swap.h - recognises the column swaps that `split` wrote before it verified copied columns.
//
// Those files drop a column without comparing it with its copy. They are in users' repositories and cannot change, so
// `lint` flags them and `migrate` verifies the columns before it runs them. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "migration/sql/text/statements.h"

namespace syzygy::migration {

// All names as SQL spells them.
struct LegacySwap {
  bool converts = false;  // a type change, which keeps the copy; otherwise a rename, which keeps the original
  std::string table;
  std::string original;
  std::string copy;
};

// The swap that begins with statements[index], if any.
std::optional<LegacySwap> read_legacy_swap(std::span<const Statement> statements, std::size_t index);

// For a NOT NULL column, an earlier file adds a CHECK that rejects every write to a row that the copy has missed.
// Returns the swap that such a statement prepares, if it is one.
std::optional<LegacySwap> read_legacy_not_null(std::string_view statement);

// The expression with which the trigger function of a type change computes the copy; nullopt if it has been edited.
std::optional<std::string> read_legacy_conversion(std::string_view function_body);

}  // namespace syzygy::migration
