// columns.h - what a table is made of: columns and constraints, wherever they are defined.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/meaning.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::postgres {

Action added_column(const ObjectName& table, const JsonValue& column);
Action added_constraint(const ObjectName& object, const JsonValue& constraint);
// What a view's query calls its columns; empty: that cannot be told from its text (SELECT *).
std::vector<std::string> columns_of(const JsonValue& query, const JsonValue& aliases);
std::string collation_of(const JsonValue& column);
// USING that only says what ALTER COLUMN ... TYPE does without it: column::type, also by way of text.
// Gives the types on that way, in their order, which the action has as its `by`. Nullopt: it says more.
std::optional<std::vector<std::string>> casts_of(const JsonValue& expression, std::string_view column,
                                                 std::string_view type);
// One of Action::parts, for columns that are only named: by INCLUDE, or behind the right that is its `note`.
Action named_columns(std::vector<std::string> columns, std::string note = {});

// What a value depends on. Casts of constants are constants; of the functions only PostgreSQL's own are known.
DefaultKind default_kind(const JsonValue& expression);
bool is_null_constant(const JsonValue& expression);
// Of the name of a function: one that PostgreSQL looks for among its own first.
bool is_builtin(const JsonValue& names);

// The column that the list of a SET or an INSERT names twice, or that a query gives twice; empty: none. The statement's
// action has it as its `part`.
std::string assigned_twice(const JsonValue& targets);
std::string given_twice(const JsonValue& select, const JsonValue& aliases);

// The column whose NULL makes an expression NULL, as in lower(c); or keeps a row out of a WHERE. Empty: none is known.
std::string null_with(const JsonValue& expression);
std::string left_out_with(const JsonValue& condition);

}  // namespace syzygy::postgres
