// moved_columns.h - reads from the steps that `split` wrote which columns they copy into others, and back. Pure;
// PostgreSQL only.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/generated/reverse.h"
#include "migration/sql/object_name.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

struct MovedColumn {
  ObjectName table;
  std::string from;  // any name in `value`, so it need not be a column
  std::string into;
  std::string value;                    // of `into`, as SQL
  std::string reverse = {};             // the value of `from`; empty if nothing copies back
  bool is_cast = false;                 // `value` is only `from`, with these casts
  std::vector<std::string> casts = {};  // as op::ColumnType spells them
};

// The copies that these statements fill and verify, and do not invalidate afterwards. `recorded` has the reverses
// that their steps file records.
std::vector<MovedColumn> moved_columns(std::span<const Statement> statements, std::vector<Reverse> recorded);

// What the trigger function in a block of `split` copies back. Only for files that record no reverses.
std::vector<Reverse> reverses_in_block(std::string_view block);

}  // namespace syzygy::migration
