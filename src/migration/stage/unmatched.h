// unmatched.h - finds stage settings that match no migration, since a mistyped name would be silently ignored. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/source/source.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

// One warning for each key of [stages.override] and [stages.fallback] that matches no migration, with the closest name.
// It is not an error, because an older image lacks the newer migrations.
std::vector<std::string> unmatched(const StageRules& rules, const std::vector<Migration>& migrations);

}  // namespace syzygy::migration
