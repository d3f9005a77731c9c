// late_triggers.h - keeps an author's trigger, and its functions, until the drop of a table or column that it touches.
//
// The drop of a new trigger could run before the deployment, but a trigger that copies what is dropped is needed for as
// long as old code writes. Pure.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Adds the statements that create and drop them to Half::prepared. REQUIRES: the statements are classified.
void keep_triggers_until_drops(SplitDraft& draft);

}  // namespace syzygy::migration
