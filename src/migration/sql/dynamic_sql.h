// dynamic_sql.h - the statements that PL/pgSQL builds with format() and ||. Pure; accepts any bytes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// The value of each string expression in `code`. An unknown schema is left out. Any other unknown part becomes %I, and
// the literals of that expression are then listed too.
std::vector<std::string> strings_built_by(std::string_view code);

}  // namespace syzygy::migration
