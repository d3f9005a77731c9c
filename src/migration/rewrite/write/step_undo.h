// step_undo.h - the statements with which `syzygy abandon` takes back one part of a split migration. Pure.
#pragma once

#include "migration/rewrite/draft.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {

Undo undo_of(const SplitDraft& draft, const DraftFile& file);

}  // namespace syzygy::migration
