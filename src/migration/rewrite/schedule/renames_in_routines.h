// renames_in_routines.h - places a function or procedure that uses the new name of a bridged rename.
//
// Until the rename ends, that name is a copy of the column or a view of the table. A routine that works with those
// follows them, before the deployment. One that needs the real column or table is replaced when the rename ends. So is
// a trigger function that uses a value which moves to a new column. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Returns a note for each routine that waits for the end. REQUIRES: the pieces have their analyses, but no rounds yet.
std::vector<std::string> place_routines_with_renames(SplitDraft& draft);

}  // namespace syzygy::migration
