// columns.h - reads column and constraint definitions from the parse tree.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/definition_text.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration::postgres {

// What becomes of a column's NOT ENFORCED constraints. On an existing table they restrict nothing and check no row.
enum class Unenforced : std::uint8_t { kKeep, kOmit };
// Whether a constraint of a table is NOT ENFORCED.
bool is_unenforced(const JsonValue& constraint);

Action added_column(const ObjectName& table, const JsonValue& column, Unenforced unenforced, const SourceText& source);
Action added_constraint(const ObjectName& object, const JsonValue& constraint, const SourceText& source);
std::string collation_of(const JsonValue& column);
// For a USING that only casts the column to its new type, possibly through text: the intermediate types, in order
// (op::AlterColumnType::casts). Nullopt if it does more.
std::optional<std::vector<std::string>> casts_of(const JsonValue& expression, std::string_view column,
                                                 std::string_view type);

// How the expression's value varies. Casts of constants are constants; only built-in functions are known.
DefaultKind default_kind(const JsonValue& expression);
op::Default column_default(const JsonValue& expression);
bool is_null_constant(const JsonValue& expression);
// Whether PostgreSQL looks this function name up among its built-ins first.
bool is_builtin(const JsonValue& names);

// A column that a SET or INSERT list, or a query's result, names twice; empty if none.
std::string assigned_twice(const JsonValue& targets);
std::string given_twice(const JsonValue& select, const JsonValue& aliases);

// The column whose NULL makes the expression NULL, as in lower(c), or excludes the row from a WHERE; empty if unknown.
std::string null_with(const JsonValue& expression);
std::string left_out_with(const JsonValue& condition);

}  // namespace syzygy::migration::postgres
