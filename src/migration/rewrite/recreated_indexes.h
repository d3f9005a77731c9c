// recreated_indexes.h - an index that a migration drops and creates again. The table must not lack it in between. Pure.
#pragma once

#include <vector>

#include "migration/rewrite/restate.h"

namespace syzygy::migration {

// Both return whether they changed any statement.

// Around a column's rename, with the same definition: the index stays, and only gets its new name.
Result<bool> keep_renamed_indexes(const SplitDraft& draft, std::vector<Restated>& statements);
// Under the same name: the new index is built under a temporary name, and takes the old one's place after the
// deployment. Error: SPLIT_STAGE_NEEDED, if the old index is unique.
Result<bool> swap_recreated_indexes(const SplitDraft& draft, std::vector<Restated>& statements);

}  // namespace syzygy::migration
