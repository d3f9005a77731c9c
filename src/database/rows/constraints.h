// constraints.h - what a constraint or unique index demands of each row, with its expressions as they were written.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "migration/schema/known_table.h"

namespace syzygy::rows {

struct NotNull {
  std::string column;
};

struct Check {
  std::string condition;
  bool inherited = true;
};

struct Unique {
  std::vector<std::string> keys;  // SQL
  std::string where = {};
  bool nulls_distinct = true;
};

struct ForeignKey {
  std::vector<std::string> columns;
  migration::ObjectName parent;
  std::vector<std::string> parent_columns = {};  // empty: its primary key
  bool match_full = false;
};

using Constraint = std::variant<NotNull, Check, Unique, ForeignKey>;

// A primary key is only its Unique, whose keys are spelled as in `clause` if that is given. nullopt: another kind.
// REQUIRES: the action is an op::Constraint.
std::optional<Constraint> constraint_of(const migration::Action& action, std::string_view clause = {});
// The same for a CHECK or foreign key of the schema; nullopt also if its definition is not known.
std::optional<Constraint> constraint_of(const migration::KnownConstraint& known);

}  // namespace syzygy::rows
