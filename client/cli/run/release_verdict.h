// release_verdict.h - what `migrate --pre-deploy` and `plan --pre-deploy` do with the verdict on the pending
// migrations.
//
// Other plans are not judged: those of both stages, post-deploy, reverts and first deployments.
#pragma once

#include <vector>

#include "base/result.h"
#include "client/cli/commands/commands.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"

namespace syzygy::cli {

// Warns about questions, and about breaks in migrations whose stage the author chose. Errors: BREAKS_RELEASE
// (kFailedPrecondition; metadata "id", "file", "line") for any other break, and STOPPED (kCancelled).
Result<void> admit_release(const Context& context, const std::vector<migration::Migration>& directory,
                           const migration::MigrationPlan& plan);

// The same for a command that only shows the plan: the refusal is a warning too.
void preview_release(const Context& context, const std::vector<migration::Migration>& directory,
                     const migration::MigrationPlan& plan);

}  // namespace syzygy::cli
