// row_expression.h - reads and edits a PostgreSQL expression over the columns of one row. Pure; accepts any bytes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// Replaces each reference to a column with what `replacement` returns for its name. REQUIRES: it has no subquery.
std::string with_columns_replaced(std::string_view expression,
                                  const std::function<std::string(const std::string&)>& replacement);

struct CopiedColumn {
  std::string name;
  std::vector<std::string> casts;  // as op::ColumnType spells them
};
// Nullopt unless the expression is a column, with any number of casts.
std::optional<CopiedColumn> copied_column(std::string_view expression);

// The JSON values that it reads from the column by constant keys, as expressions such as settings -> 'locale', which
// are NULL only if the key is missing.
std::vector<std::string> json_keys_in(std::string_view expression, const std::string& column);

}  // namespace syzygy::migration
