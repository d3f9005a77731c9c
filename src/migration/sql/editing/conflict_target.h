// conflict_target.h - restores the constants of ON CONFLICT (...) WHERE ... Pure; accepts any bytes.
//
// pg_stat_statements replaces them with parameters, and the planner then cannot match a partial or expression index.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace syzygy::migration {

// The statement with the constants of a unique index, as pg_get_indexdef() prints it, in place of those parameters.
// nullopt: the index is of another table, or has another number of constants. It is a guess until it has been planned.
std::optional<std::string> with_constants_of_index(std::string_view statement, std::string_view index);

}  // namespace syzygy::migration
