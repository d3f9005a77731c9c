// spelling.h - splits a migration in the same way however its framework has spelled it.
//
// The patterns of kSpellings write the plain spelling. The statements stay as they are written where that changes
// nothing. Pure.
#pragma once

#include <functional>

#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Calls `split` once or twice, with SplitOptions::is_respelled set or not, and returns the result that counts.
Result<SplitResult> in_best_spelling(const Migration& migration, const Schema& before, SplitOptions options,
                                     const std::function<Result<SplitResult>(const SplitOptions&)>& split);

}  // namespace syzygy::migration
