// marked_stage.h - makes the author's stage marker hold for every statement that the other release could notice.
//
// Under a post_deploy marker, only additions that old code does not know may still go first. Under a pre_deploy marker,
// only the removal of what new code does not name, and the completion of a new column, may still come last. Pure.
#pragma once

#include <optional>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Nullopt if the file has no marker, or only that of an earlier split.
std::optional<Stage> marked_stage(const SplitDraft& draft);

// Also moves the pieces that cannot be parted from those. REQUIRES: assign_stages(). Errors: SPLIT_REFUSED.
Result<void> hold_marked_stage(SplitDraft& draft);

}  // namespace syzygy::migration
