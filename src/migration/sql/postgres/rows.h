// rows.h - determines whether a statement reads a whole table or only rows selected by constants.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration::postgres {

// The columns that the condition requires to equal constants: "a = 1 AND b IN (2, 3)".
std::vector<std::string> found_by(const JsonValue& condition);
// The columns, of any relation, that the WHERE and WITH of an UPDATE or DELETE name, other than in IS NOT NULL.
std::vector<std::string> filtered_by(const JsonValue& change);
// A column that the WHERE of an UPDATE tests with IS NULL. Empty if there is none, or if a range, a LIMIT or a variable
// may bound the rows, as in a batch.
std::string null_filled_by(const JsonValue& update);
// False for every row: WHERE false, WHERE 1 = 0.
bool is_never(const JsonValue& condition);

// What becomes of a query's result. A single arbitrary row matters only if it is stored, since that is still a copy.
enum class RowUse : std::uint8_t { kStored, kReturned };
// Sets `reads_rows` and `found_by` from this SelectStmt.
void take_rows(const JsonValue& select, RowUse use, op::Query& query);

}  // namespace syzygy::migration::postgres
