// meanings.h - read_meaning() for a whole script. It is faster, because PostgreSQL's parser takes statements in
// batches.
#pragma once

#include <vector>

#include "migration/sql/dialect.h"
#include "migration/sql/meaning.h"
#include "migration/sql/statements.h"

namespace syzygy {

std::vector<Meaning> read_meanings(Dialect dialect, const std::vector<Statement>& statements);

}  // namespace syzygy
