// builtin_types.h - the common types that PostgreSQL itself defines, and that are therefore no domains. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace syzygy::migration {

// `type` is a name as op::ColumnType spells it, without modifiers.
inline bool is_servers_own(std::string_view type) {
  static constexpr auto kOwn = std::to_array<std::string_view>(
      {"bigserial", "bool", "bpchar",    "bytea",       "date", "float4", "float8",  "inet",
       "int2",      "int4", "int8",      "interval",    "json", "jsonb",  "numeric", "serial",
       "text",      "time", "timestamp", "timestamptz", "uuid", "varchar"});
  static_assert(std::ranges::is_sorted(kOwn));
  return std::ranges::binary_search(kOwn, type);
}

}  // namespace syzygy::migration
