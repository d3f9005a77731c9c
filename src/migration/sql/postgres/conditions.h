// conditions.h - decides whether every row that passes one CHECK also passes another.
//
// It understands value lists (IN, =, = ANY), bounds, BETWEEN, AND and OR. Any other condition implies only itself.
// False means "not proved". Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/postgres/json.h"

namespace syzygy::migration {

// A canonical text for a CHECK's expression, independent of its location and formatting.
std::string condition_text(const JsonValue& expression);

// Takes two results of condition_text(). An empty one is an unknown condition.
bool implies(const std::string& premise, const std::string& wanted);
// Whether the condition includes "column IS NOT NULL", alone or within AND.
bool keeps_null_out(const std::string& condition, std::string_view column);
// Whether the condition says no more than that some of these columns are not NULL.
bool only_keeps_nulls_out(const std::string& condition, const std::vector<std::string>& columns);
// The same condition after RENAME COLUMN.
std::string with_column_renamed(std::string condition, std::string_view from, std::string_view to);

}  // namespace syzygy::migration
