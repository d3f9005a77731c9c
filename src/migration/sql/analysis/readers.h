// readers.h - the statement readers of each dialect. Other code calls analyze_statement().
#pragma once

#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

Analysis read_postgres(std::string_view statement);  // from the parse tree
std::vector<Analysis> read_postgres(const std::vector<Statement>& statements);
Analysis read_sqlite(std::string_view statement);  // from the tokens

}  // namespace syzygy::migration
