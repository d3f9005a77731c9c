// deduplicated_stage.h - infers the stage from deduplicated statements (sql/deduplication.h).
#pragma once

#include <cstddef>
#include <vector>

#include "migration/stage/stage.h"

namespace syzygy::migration {

// Gives the same result as decide_stage() on the whole script. `times` is how many statements each one represents.
StageDecision decide_stage(const Migration& migration, const Script& script, const std::vector<Statement>& statements,
                           const std::vector<Analysis>& analyses, const std::vector<ClassifiedStatement>& classified,
                           const StageRules& rules, const std::vector<std::size_t>& times);

}  // namespace syzygy::migration
