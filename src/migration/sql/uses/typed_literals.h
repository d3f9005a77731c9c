// typed_literals.h - the string literals that PostgreSQL converts to a type as soon as it reads a statement. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/object_name.h"

namespace syzygy::migration {

// It has either `type`, or `column` and `tables`.
struct TypedLiteral {
  std::string value;
  std::string type = {};                // as op::ColumnType spells it
  std::string column = {};              // that it is assigned to or compared with
  std::vector<ObjectName> tables = {};  // one of these has the column
};

// Those in casts, defaults, assignments and comparisons; an array counts as its elements. It omits any literal whose
// type is in doubt, and the bodies of routines and DO blocks.
std::vector<TypedLiteral> typed_literals(std::string_view statement);

}  // namespace syzygy::migration
