// edits.h - small changes to the text of a PostgreSQL statement, which keep the rest as it is. Pure; accepts any bytes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

// Also without its comments and layout.
std::string without_constants(std::string_view sql);
// Replaces $1, $2, ... with the literals.
std::string with_literals(std::string_view sql, const std::vector<std::string>& literals);
// REQUIRES: it is a CREATE TABLE ... AS or a CREATE MATERIALIZED VIEW.
std::string with_no_data(const std::string& text);
std::string in_default_tablespace(std::string_view text);
// The expression with another type in its casts to `from`.
std::string with_type_name(std::string_view expression, const std::string& from, const std::string& to);
// Adds CONCURRENTLY after INDEX, in place of any IF NOT EXISTS.
std::string with_concurrently(Dialect dialect, const std::string& statement);
// Adds a condition to the WHERE of an UPDATE. REQUIRES: it has no RETURNING.
std::string with_restriction(const std::string& statement, const std::string& restriction);

}  // namespace syzygy::migration
