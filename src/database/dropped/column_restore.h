// column_restore.h - restore() for one column, which is filled by key.
#pragma once

#include "dropped/restore.h"

namespace syzygy::dropped {

// REQUIRES: copy.key.
Result<Restored> restore_column(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                                const KeptColumn& column, const RestoreOptions& options,
                                const RestoreObserver& observer);

}  // namespace syzygy::dropped
