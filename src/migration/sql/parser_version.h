// parser_version.h - the versions of the libraries that parse SQL, on which inferred stages can depend.
#pragma once

#include <string>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

// The PostgreSQL release from which libpg_query was taken, such as "18.4", or the version of SQLite. (dialect.cpp)
std::string parser_version(Dialect dialect);
// The major version of that PostgreSQL release.
int grammar_version();

}  // namespace syzygy::migration
