// safe_stages.h - moves statements before the deployment where the history proves that old code cannot notice them.
//
// Stage inference may not use these proofs, because the stages are in the plan hash of 0.8.0. The steps record the
// result instead. Pure; PostgreSQL only.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Changes SplitDraft::classified, and adds a decision for each statement that it moves.
void take_safe_stages(SplitDraft& draft);

}  // namespace syzygy::migration
