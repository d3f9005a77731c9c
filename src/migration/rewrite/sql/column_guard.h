// column_guard.h - a block that fails unless a column is as the statements that split has left out would make it.
//
// It reads only the catalog, and locks no table. Pure.
#pragma once

#include <optional>
#include <string>

#include "migration/rewrite/sql/deparse.h"

namespace syzygy::migration {

// Nullopt: it is not checked.
struct ExpectedColumn {
  std::optional<ColumnType> type;
  std::optional<bool> not_null;
  std::optional<std::string> default_value;  // an expression; empty: none

  [[nodiscard]] bool is_empty() const { return !type && !not_null && !default_value; }
};

// `table` is SQL. A column that does not exist passes, as before ADD COLUMN IF NOT EXISTS.
std::string column_guard_sql(const std::string& table, const std::string& column, const ExpectedColumn& expected);

}  // namespace syzygy::migration
