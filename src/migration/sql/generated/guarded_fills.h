// guarded_fills.h - recovers the WHERE of an author's fill from the backfill that `split` has made of it. Numbered
// files replace the original, so nothing else shows which rows it copies. Pure; accepts any bytes.
#pragma once

#include <string_view>
#include <vector>

#include "migration/sql/uses/row_writes.h"

namespace syzygy::migration {

// For each `c = CASE WHEN condition THEN value ... END` in the block's UPDATE, the write `SET c = value WHERE
// condition`, unless another branch reads a column of that value too.
std::vector<RowWrite> guarded_fills_in(std::string_view block);

}  // namespace syzygy::migration
