// row_copies.h - finds where a trigger copies its row by position, as history and audit triggers do. Pure; accepts any
// bytes.
//
// Such an INSERT fails as soon as the trigger's table gains a column that the other table lacks.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// Each INSERT of a PL/pgSQL body that expands NEW.* or OLD.*, as plain SQL in which the row is a NULL of type `table`.
// One that uses the function's own variables cannot be prepared.
std::vector<std::string> row_copies_in(std::string_view body, std::string_view table);

}  // namespace syzygy::migration
