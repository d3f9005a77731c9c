// missing_steps.h - finds the migrations that need a steps file and have none. Pure.
//
// A project does not list its steps files, so an image that was built without them shows only in this way. A migration
// needs one if it would block writes or rewrite a table, no ignore comment accepts that, and `split` has a recipe.
#pragma once

#include <vector>

#include "base/result.h"
#include "migration/rules/linter.h"

namespace syzygy::migration {

// An error (STEPS_MISSING; metadata "id", "file", "line") for each of the first few such migrations[i] with pending[i].
// Of `options`, only the dialect, the stages, the severities and `quit` count. REQUIRES: as lint().
std::vector<Error> missing_steps(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                                 const LintOptions& options);

}  // namespace syzygy::migration
