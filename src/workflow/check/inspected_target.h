// inspected_target.h - the configured database, for the commands that compare it with the directory: drift and
// check --rows.
//
// Unlike Migrations, it accepts a role that can only read Syzygy's tables and has another search path than the applier.
#pragma once

#include <memory>
#include <vector>

#include "applier/target.h"
#include "base/result.h"
#include "rows/row_check.h"
#include "workflow/check/replay_setup.h"

namespace syzygy::workflow {

struct InspectedTarget {
  db::TargetOptions options;
  std::unique_ptr<applier::Target> target;
};

// Errors: those of open_target() and of the Target.
Result<InspectedTarget> open_for_inspection(const Context& context, const ProjectFiles& files);

// Also matches the directory's IDs with the history. Errors: those of refuses_unadopted().
Result<std::vector<migration::AppliedStep>> applied_in(const InspectedTarget& database,
                                                       const history::Snapshot& snapshot, schema::Directory& directory);

// Checks every migration that is pending in the configured database, which must be PostgreSQL.
Result<std::vector<rows::RowCheck>> row_checks_of(const Context& context, Duration time_limit);

}  // namespace syzygy::workflow
