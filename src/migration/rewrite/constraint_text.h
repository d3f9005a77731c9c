// constraint_text.h - the constraints of a CREATE TABLE or ALTER TABLE, each in the form that ADD takes. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// Each part is empty where it does not apply. Keys and foreign keys that mean the same have the same text.
struct ConstraintText {
  std::string clause;                   // all of it: "CONSTRAINT positive CHECK (total > 0)"
  std::optional<std::string> body;      // as in Dependent
  std::vector<std::string> referenced;  // by a foreign key, if it lists them
};

// `position` selects a subcommand of an ALTER TABLE. EXCLUDE constraints are omitted.
std::vector<ConstraintText> constraints_in(std::string_view statement, std::size_t position);

// `expression` without the table's name before its columns, which would not survive a rename of the table.
std::string without_table_name(std::string_view expression, const std::string& table);

}  // namespace syzygy::migration
