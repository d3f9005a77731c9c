// both_stages.h - the answer --stage both: one UPDATE or DELETE runs before the deployment, and again after it.
//
// The second run covers what old code has written in between, and also meets new code's rows. Only the author knows
// whether that is right; this file accepts only what is known to be safe to repeat. schedule/batched_changes.h decides
// how each run locks its rows. Pure.
#pragma once

#include <vector>

#include "migration/rewrite/context.h"

namespace syzygy::migration::recipes {

// Adds this answer to those of a question about the current statement, unless it would be refused.
std::vector<Fix> with_both_stages(const Context& context, std::vector<Fix> answers);

// False for a statement that has a stage of its own, and merely shares the answer's line.
bool is_answered_with_both(const Context& context, const ClassifiedStatement& classified);

// The two runs of the current statement, or the refusal.
Result<Pieces> run_in_both_stages(const Context& context);

}  // namespace syzygy::migration::recipes
