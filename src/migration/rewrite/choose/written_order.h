// written_order.h - keeps the order of existing steps that override a stage marker or divide a shared transaction.
//
// Version 0.6.0 wrote such steps. They may have run, so splitting their migration again must reproduce them. Pure.
#pragma once

#include <functional>

#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Calls `split` once, or again without SplitOptions::keeps_authors_intent, and returns the result that counts.
Result<SplitResult> in_written_order(const Migration& migration, SplitOptions options,
                                     const std::function<Result<SplitResult>(const SplitOptions&)>& split);

}  // namespace syzygy::migration
