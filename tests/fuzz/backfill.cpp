// The readers of a backfill's statement, marker and stored cursor.
#include "migration/source/backfill_marker.h"
#include "migration/sql/batched_statement.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

SYZYGY_FUZZ_TARGET(backfill) {
  for (const Dialect dialect : {Dialect::kPostgres, Dialect::kSqlite}) {
    if (const auto batched = read_batched(dialect, input)) {
      require(input.starts_with(batched->head) && input.contains(batched->condition), "a batch runs the file's SQL");
      require(input.contains(batched->table_sql) && input.contains(batched->qualifier), "it names the file's table");
    }
    require(same_tokens(dialect, input, input), "a statement equals itself");
    for (const std::string& value : split_key(dialect, input)) {
      require(!value.empty() && input.contains(value), "a key value is stored text");
    }
    const auto marker = read_backfill_marker(dialect, input);
    require(marker || !marker.error().contains('\n'), "an error about a marker is one line");
  }
}

}  // namespace
}  // namespace syzygy::fuzz
