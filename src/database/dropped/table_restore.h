// table_restore.h - restore() for whole rows.
#pragma once

#include "dropped/restore.h"

namespace syzygy::dropped {

Result<Restored> restore_table(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                               const RestoreOptions& options, const RestoreObserver& observer);

}  // namespace syzygy::dropped
