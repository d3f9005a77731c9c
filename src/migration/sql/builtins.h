// builtins.h - the volatility of PostgreSQL's built-in functions, as in pg_proc.
//
// Only functions that migrations commonly call are listed. An overloaded name has its most volatile overload's value.
// The tests check each name against a real server. The ID generators of common extensions are listed as volatile.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace syzygy::migration {

enum class Volatility : std::uint8_t {
  kImmutable,
  kStable,  // one value within a statement
  kVolatile,
};

// `name` without a schema.
std::optional<Volatility> volatility_of(std::string_view name);
// All listed functions of that volatility.
std::span<const std::string_view> functions_of(Volatility volatility);

// Whether the word must be quoted to be a table or column name.
bool is_reserved_word(std::string_view name);

}  // namespace syzygy::migration
