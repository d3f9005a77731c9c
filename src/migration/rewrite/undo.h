// undo.h - the statements with which `syzygy abandon` takes back one part of a split migration. Pure.
//
// They remove only what the part has added and what cannot hold a write of its own. Anything else is an obstacle.
#pragma once

#include "migration/rewrite/draft.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {

Undo undo_of(const SplitDraft& draft, const DraftFile& file);

}  // namespace syzygy::migration
