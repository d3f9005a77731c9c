// opened_rows.h - keeps a statement that opens the rows of a table in the transaction that drops the table.
//
// Drizzle disables row-level security before DROP TABLE. In one transaction nobody can see that, but as a pre-deploy
// step it would show every tenant's rows to the others until the drop. Pure.
#pragma once

#include "base/result.h"
#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Adds those statements to Half::prepared. REQUIRES: the statements are classified.
void keep_openings_with_drops(SplitDraft& draft);

// Refuses those that could not stay with the drop. REQUIRES: the pieces are grouped into files.
Result<void> check_openings(const SplitDraft& draft);

}  // namespace syzygy::migration
