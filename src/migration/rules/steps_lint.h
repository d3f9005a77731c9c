// steps_lint.h - lints a directory that may have steps files. Pure.
//
// What a change means is judged in the author's text: lost data, changed result types, style. What it locks, and
// whether both releases keep working, is judged in the steps, because those are what runs.
#pragma once

#include <vector>

#include "migration/rules/linter.h"

namespace syzygy::migration {

// As lint(). A migration whose first step is not selected has begun, and only its other steps are linted.
LintReport lint_with_steps(const std::vector<Migration>& migrations, const std::vector<bool>& selected,
                           const LintOptions& options);

}  // namespace syzygy::migration
