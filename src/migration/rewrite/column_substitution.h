// column_substitution.h - writes a PostgreSQL statement for another column of the same table.
//
// It edits tokens, because a deparsed expression does not always parse, and then confirms the result with the parser.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

// For a CREATE INDEX, or an ALTER TABLE whose only subcommand adds a constraint or alters a column. The columns that a
// foreign key refers to are left alone. Nullopt if the name also occurs as something other than a column.
std::optional<std::string> substitute_column(std::string_view statement, const std::string& from,
                                             const std::string& to);

}  // namespace syzygy::migration
