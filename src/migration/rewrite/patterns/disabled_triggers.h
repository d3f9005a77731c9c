// disabled_triggers.h - a fill of new columns between DISABLE TRIGGER and ENABLE TRIGGER, which leaves `updated_at`
// alone.
//
// Those statements act on every session, so they cannot surround a backfill. The backfill skips the triggers in its own
// session instead. Pure.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// REQUIRES: SplitDraft::pieces. Errors: SPLIT_REFUSED, if a piece of such a statement would fire the triggers.
Result<void> check_triggers_are_skipped(const SplitDraft& draft);

}  // namespace syzygy::migration
