// builtins.h - the volatility of PostgreSQL's built-in functions, as in pg_proc.
//
// All stable and immutable functions of the supported versions are listed. An overloaded name has its most volatile
// overload's value. Of the volatile ones, only the harmless are listed, with the ID generators of common extensions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace syzygy::migration {

struct Analysis;

enum class Volatility : std::uint8_t {
  kImmutable,
  kStable,  // one value within a statement
  kVolatile,
};

// `name` without a schema.
std::optional<Volatility> volatility_of(std::string_view name);
// All listed functions of that volatility.
std::span<const std::string_view> functions_of(Volatility volatility);
// Whether it is stable or immutable, but its call counts as unknown code in the plan hash of 0.8.0.
bool is_rare_builtin(std::string_view name);
// Whether the statement calls such a function when it runs, unlike the definition of a routine.
bool calls_rare_builtin(const Analysis& analysis);

// Whether the word must be quoted to be a table or column name.
bool is_reserved_word(std::string_view name);

}  // namespace syzygy::migration
