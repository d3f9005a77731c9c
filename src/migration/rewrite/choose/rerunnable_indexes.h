// rerunnable_indexes.h - recognises DROP INDEX CONCURRENTLY IF EXISTS before the first build of an index. Pure.
//
// Inference leaves the stage open if the table was created with IF NOT EXISTS, and inferred stages must not change,
// because they are part of the plan hash. So split records the stage in the file.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Whether the stage is unknown only because of such drops, and the file does nothing but build plain indexes
// CONCURRENTLY. REQUIRES: SplitDraft::classified.
bool only_builds_new_indexes(const SplitDraft& draft);

}  // namespace syzygy::migration
