// trigger_text.h - questions about the body of a PostgreSQL trigger function, read from its tokens. Pure; accepts any
// bytes.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::migration {

// Whether the function has NEW.field or OLD.field.
bool uses_row_field(std::string_view body, const std::string& field);

// Whether the function has an ASSERT, or a RAISE at the level EXCEPTION that does not just pass on an error.
bool can_raise(std::string_view body);

// Whether the function has an INSERT or UPDATE of a table with that name, of which the column is a target.
bool writes_column(std::string_view body, const std::string& table, const std::string& column);
// Whether it has an INSERT or MERGE into such a table that sets the column, or that lists no columns.
bool may_insert_column(std::string_view body, const std::string& table, const std::string& column);

}  // namespace syzygy::migration
