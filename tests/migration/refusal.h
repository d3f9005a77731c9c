// refusal.h - what whoever applies the whole of a directory is refused with: by its reader, or by a file that cannot
// run.
#pragma once

#include <vector>

#include "migration/source/source.h"

namespace syzygy::migration {

// An Error without a reason: nothing refuses.
inline Error refusal_in(const Result<std::vector<Migration>>& migrations) {
  if (!migrations) return migrations.error();
  for (const Migration& migration : *migrations) {
    if (migration.up.cannot_run) return *migration.up.cannot_run;
    if (migration.down && migration.down->cannot_run) return *migration.down->cannot_run;
  }
  return {};
}

}  // namespace syzygy::migration
