// written_order.h - keeps the order of existing steps, where this version would choose another.
//
// Steps of 0.6.0 can override a stage marker or divide a shared transaction. Those of 0.7.0 can also reorder removals,
// or build a stricter key early. They may have run, so splitting their migration again must reproduce them. Pure.
#pragma once

#include <functional>

#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Calls `split` once, or again with the options of those versions, and returns the result that counts.
Result<SplitResult> in_written_order(const Migration& migration, SplitOptions options,
                                     const std::function<Result<SplitResult>(const SplitOptions&)>& split);

}  // namespace syzygy::migration
