// script_analysis.h - analyze_statement() for a whole script. It is faster, because PostgreSQL's parser takes
// statements in batches.
#pragma once

#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

std::vector<Analysis> analyze_statements(Dialect dialect, const std::vector<Statement>& statements);

}  // namespace syzygy::migration
