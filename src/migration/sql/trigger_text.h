// trigger_text.h - questions about the text of a PostgreSQL trigger or of its function, read from the tokens.
//
// Each takes a whole statement, which may be a DO block that has the definition. Pure; accepts any bytes.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::migration {

// The function that the statement gives the trigger, without its schema; empty if it does not create that trigger.
std::string function_of_trigger(std::string_view statement, const std::string& trigger);

// Whether the function has an ASSERT, or a RAISE at the level EXCEPTION that does not just pass on an error.
bool can_raise(std::string_view definition);

// Whether the function has an INSERT or UPDATE of a table with that name, of which the column is a target.
bool writes_column(std::string_view definition, const std::string& table, const std::string& column);

}  // namespace syzygy::migration
