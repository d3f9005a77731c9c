// steps_lint.h - lints a directory that may have steps files. Pure.
//
// What a change means is judged in the author's text (Rule::about_meaning): emptied tables, changed result types,
// style. What it locks, and whether both releases keep working, is judged in the steps, because those are what runs.
// An ignore comment of the author counts for both.
#pragma once

#include <vector>

#include "migration/rules/linter/linter.h"

namespace syzygy::migration {

// As lint(). A finding in the author's text has the ID and the index of the first step. A migration whose first step is
// not selected has begun, and only its other steps are linted.
LintReport lint_with_steps(const std::vector<Migration>& migrations, const std::vector<bool>& selected,
                           const LintOptions& options);

// Moves each finding in a step to the author's statement, if that is known, and drops those that then repeat another.
// Call it last, because the verdict refers to the places in the steps.
void show_in_authors_files(const std::vector<Migration>& migrations, LintReport& report);

}  // namespace syzygy::migration
