// migration_summary.h - what a migration does, in a few words: "drop users.fax". Pure.
#pragma once

#include <string>

#include "migration/plan/plan.h"

namespace syzygy::workflow {

// One line of at most kNameBytesMax bytes, which names objects but quotes no data. Empty if the migration is very
// large, has no statements, or none that can be described.
std::string migration_summary(migration::Dialect dialect, const migration::Migration& migration);

}  // namespace syzygy::workflow
