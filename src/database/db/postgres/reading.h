// reading.h - access to the JSON values that the queries of shared_sql/counts.sql return. Pure.
//
// Accepts any bytes: whatever is missing or malformed reads as null, which is empty, false and 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "migration/sql/postgres/json.h"

namespace syzygy::db::reading {

migration::JsonTree parse(std::string_view text);
const migration::JsonValue& member(const migration::JsonValue& object, std::string_view key);
const migration::JsonValue& element(const migration::JsonValue& array, std::size_t index);
// Of a number, or of a string of digits.
std::uint64_t number(const migration::JsonValue& value);

}  // namespace syzygy::db::reading
