// missing_steps.h - finds the migrations that need a steps file and have none. Pure.
//
// A project does not list its steps files, so an image that was built without them shows only in this way. A migration
// needs one if the verdict objects to a blocked table, and `split` has a recipe.
#pragma once

#include <vector>

#include "migration/rules/verdict/verdict.h"

namespace syzygy::migration {

// For each of the first few such migrations, keeps one objection to a blocked table, which then advises `split`. It
// stops `migrate` if the migration is of a kind that has always had a recipe. REQUIRES: `verdict` is judge_release() of
// these migrations, with these options, for PostgreSQL.
void find_missing_steps(const std::vector<Migration>& migrations, const VerdictOptions& options,
                        ReleaseVerdict& verdict);

// Adds the answer --stage both, which no marker can give, to the questions about a stage for which `split` offers it.
// REQUIRES: the same.
void offer_both_stages(const std::vector<Migration>& migrations, const VerdictOptions& options,
                       ReleaseVerdict& verdict);

}  // namespace syzygy::migration
