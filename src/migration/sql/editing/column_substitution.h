// column_substitution.h - writes a PostgreSQL statement for another column of the same table.
//
// It edits tokens, because a deparsed expression does not always parse, and then confirms the result with the parser.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "migration/sql/operations.h"

namespace syzygy::migration {

// For a CREATE INDEX, or an ALTER TABLE whose only subcommand adds a constraint or alters a column. The columns that a
// foreign key refers to are left alone. Nullopt if the name also occurs as something other than a column.
std::optional<std::string> substitute_column(std::string_view statement, const std::string& from,
                                             const std::string& to);
// The same for op::Constraint::body.
std::optional<std::string> substitute_in_body(ConstraintKind kind, const std::optional<std::string>& body,
                                              const std::string& from, const std::string& to);
// Without the table's name before its columns, which would not survive a rename of the table.
std::optional<std::string> without_table_name(const std::optional<std::string>& body, const std::string& table);

}  // namespace syzygy::migration
