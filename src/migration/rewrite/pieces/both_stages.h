// both_stages.h - the answer --stage both: one UPDATE or DELETE runs before the deployment, and again after it.
//
// The second run covers what old code has written in between, and also meets new code's rows. Only the author knows
// whether that is right; this file refuses what is wrong for any application. schedule/batched_changes.h decides how
// each run locks its rows. Pure.
#pragma once

#include <optional>
#include <vector>

#include "migration/rewrite/context.h"
#include "migration/sql/editing/update_text.h"

namespace syzygy::migration::recipes {

// Whether a second run cannot build on the values of the first, as n = n + 1 would.
bool is_rerunnable(const Action& change, const std::optional<UpdateText>& update);

// Adds this answer to those of a question about the current statement, unless it would be refused.
std::vector<Fix> with_both_stages(const Context& context, std::vector<Fix> answers);

// False for a statement that has a stage of its own, and merely shares the answer's line.
bool is_answered_with_both(const Context& context, const ClassifiedStatement& classified);

// The two runs of the current statement, or the refusal.
Result<Pieces> run_in_both_stages(const Context& context);

}  // namespace syzygy::migration::recipes
