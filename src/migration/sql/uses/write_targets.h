// write_targets.h - the tables and columns that SQL or PL/pgSQL writes. Pure; accepts any bytes.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

// The columns that `sql` sets by UPDATE of a table with that name, or by assignment to NEW in a trigger function.
std::set<std::string> columns_set_by(Dialect dialect, std::string_view sql, std::string_view table);

}  // namespace syzygy::migration
