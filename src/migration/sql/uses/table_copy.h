// table_copy.h - reads an INSERT ... SELECT that copies columns of one table unchanged. Pure; accepts any bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/object_name.h"

namespace syzygy::migration {

struct TableCopy {
  ObjectName source;                      // as written
  std::vector<std::string> targets;       // empty if the INSERT lists none
  std::vector<std::string> columns;       // of the source
  std::vector<std::string> any_not_null;  // WHERE a IS NOT NULL OR b IS NOT NULL; empty without WHERE
};

// Nullopt for any other statement, such as one with a join, an expression or another condition.
std::optional<TableCopy> read_table_copy(std::string_view statement);

}  // namespace syzygy::migration
