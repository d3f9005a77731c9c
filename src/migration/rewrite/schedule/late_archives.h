// late_archives.h - keeps a backup with the statement that removes its source, in a migration that is marked
// post_deploy. On its own, a new table would be created and filled before the deployment. Pure.
#pragma once

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Adds the statements on such a backup, and the locks on its source, to Half::prepared. REQUIRES: the statements are
// classified.
void keep_archives_late(SplitDraft& draft);

}  // namespace syzygy::migration
