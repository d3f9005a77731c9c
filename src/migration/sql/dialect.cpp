#include "migration/sql/dialect.h"

#include <pg_query.h>
#include <sqlite3.h>

#include "migration/sql/parser_version.h"

namespace syzygy::migration {

std::string_view to_string(Dialect dialect) { return dialect == Dialect::kPostgres ? "PostgreSQL" : "SQLite"; }

std::string parser_version(Dialect dialect) {
  return dialect == Dialect::kPostgres ? PG_VERSION : sqlite3_libversion();
}

int grammar_version() { return PG_VERSION_NUM / 10'000; }

}  // namespace syzygy::migration
