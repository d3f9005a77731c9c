// dialect.h - the SQL dialect of a text. It determines only how statements are split and analysed.
#pragma once

#include <cstdint>
#include <string_view>

namespace syzygy::migration {

enum class Dialect : std::uint8_t { kPostgres, kSqlite };

std::string_view to_string(Dialect dialect);  // "PostgreSQL", "SQLite"

}  // namespace syzygy::migration
