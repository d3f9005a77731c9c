// The readers of a backfill's statement, marker and stored cursor.
#include "migration/source/backfill_marker.h"
#include "migration/sql/editing/batched_statement.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

SYZYGY_FUZZ_TARGET(backfill) {
  for (const migration::Dialect dialect : {migration::Dialect::kPostgres, migration::Dialect::kSqlite}) {
    if (const auto batched = migration::read_batched(dialect, input)) {
      require(input.starts_with(batched->head) && input.contains(batched->condition), "a batch runs the file's SQL");
      require(input.contains(batched->table_sql) && input.contains(batched->qualifier), "it names the file's table");
    }
    require(migration::same_tokens(dialect, input, input), "a statement equals itself");
    for (const std::string& value : migration::split_key(dialect, input)) {
      require(!value.empty() && input.contains(value), "a key value is stored text");
    }
    const auto marker = migration::read_backfill_marker(dialect, input);
    require(marker || !marker.error().contains('\n'), "an error about a marker is one line");
  }
}

}  // namespace
}  // namespace syzygy::fuzz
