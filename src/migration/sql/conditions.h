// conditions.h - does every row that one CHECK lets in pass another one?
//
// Known are lists of values (IN, =, = ANY), bounds, BETWEEN, and what AND and OR make of them; of all else only that a
// condition implies itself. "No" means that it cannot be told. Pure.
#pragma once

#include <string>
#include <string_view>

#include "migration/sql/json.h"

namespace syzygy {

// A CHECK's expression as a text: the same for the same condition, wherever and however it is laid out.
std::string condition_text(const JsonValue& expression);

// Of two such texts. An empty one is a condition that is not known.
bool implies(const std::string& stands, const std::string& wanted);
// It says "column IS NOT NULL", alone or within AND.
bool keeps_null_out(const std::string& condition, std::string_view column);
// The same condition after RENAME COLUMN.
std::string with_column_renamed(std::string condition, std::string_view from, std::string_view to);

}  // namespace syzygy
