// trigger_text.h - questions about the body of a PostgreSQL trigger function, read from its tokens. Pure; accepts any
// bytes.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "migration/sql/object_name.h"

namespace syzygy::migration {

// Whether the function has NEW.field or OLD.field.
bool uses_row_field(std::string_view body, const std::string& field);

// Whether the function has an ASSERT, or a RAISE at the level EXCEPTION that does not just pass on an error.
bool can_raise(std::string_view body);

// Whether a statement of the function may read the column of a table with that name. `has_column` says whether another
// relation has such a column, to which a name without a qualifier then belongs.
bool may_read_column(std::string_view body, const std::string& table, const std::string& column,
                     const std::function<bool(const ObjectName&)>& has_column);

// The names that a parenthesis follows, which include those of the routines that the function calls.
std::set<std::string> names_called_in(std::string_view body);

// PL/pgSQL runs each expression as a SELECT, so RETURN n FROM tallies reads a table. This puts that keyword before
// every statement of a routine, so that references_of() finds the table. The result is not valid SQL.
std::string with_implied_selects(std::string_view body);

}  // namespace syzygy::migration
