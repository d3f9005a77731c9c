// rows.h - determines whether a statement reads a whole table or only rows selected by constants.
#pragma once

#include <string>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::postgres {

// The columns that the condition requires to equal constants: "a = 1 AND b IN (2, 3)".
std::vector<std::string> found_by(const JsonValue& condition);
// False for every row: WHERE false, WHERE 1 = 0.
bool is_never(const JsonValue& condition);
// Sets Action::reads_rows and Action::found_by for an action that consumes this SelectStmt's rows.
void take_rows(const JsonValue& select, Action& action);

}  // namespace syzygy::postgres
