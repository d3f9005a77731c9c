// dropped.h - `syzygy dropped`: lists, restores and removes the copies of dropped data. It needs no daemon.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "dropped/restore.h"
#include "workflow/failure.h"
#include "workflow/repair/changed_rows.h"

namespace syzygy::workflow {

Attempt<std::vector<dropped::Copy>> list_dropped(const Context& context);

struct RestoreReport {
  dropped::Restored restored;
  std::vector<std::string> advice;  // on the history and the old release
  bool is_repetition = false;       // of a completed restore, so nothing was done
};
using AnyRestoreReport = std::variant<RestoreReport, ChangesReport>;
// For a table or column, it reports what will change before it changes anything. It never repeats a completed
// restore, which would bring back what has been cleared or deleted since. With `only_once`, that is the error
// COPY_RESTORED.
Attempt<AnyRestoreReport> restore_dropped(const Context& context, const DroppedOptions& options, bool only_once);

struct PurgeReport {
  std::vector<dropped::Copy> removed;  // one, or the change logs of a migration
  std::vector<std::string> others;     // the names of the copies that still have values of the same object
};
Attempt<PurgeReport> purge_dropped(const Context& context, const DroppedOptions& options);

struct CopyFindings {
  std::vector<db::Finding> findings;
  std::vector<db::Finding> cautions;  // they do not fail `doctor`
};
// For `doctor`. Empty unless the database is a PostgreSQL that can be reached.
CopyFindings diagnose_copies(const Context& context);

}  // namespace syzygy::workflow
