// release_verdict.h - what `migrate --pre-deploy` and `plan --pre-deploy` do with the verdict on the pending
// migrations.
//
// Other plans are not judged: those of both stages, post-deploy, reverts and first deployments.
#pragma once

#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"
#include "workflow/context.h"
#include "workflow/pending/foreseen_losses.h"

namespace syzygy::workflow {

// Warns about the objections that do not stop `migrate`. Errors: for the others, BREAKS_RELEASE or STEPS_MISSING
// (kFailedPrecondition; metadata "id", "file", "line"), and STOPPED (kCancelled). `holds_data` may be empty.
Result<void> admit_release(const Context& context, const std::vector<migration::Migration>& directory,
                           const migration::MigrationPlan& plan, const HoldsData& holds_data);

// Replaces the advice in a plan's question about stages with that of the verdict, which knows what each stage breaks.
Error with_verdicts_advice(Error refusal, const std::vector<migration::Migration>& directory,
                           const std::vector<migration::AppliedStep>& applied, const migration::PlanRequest& request);

// Like admit_release(), for a command that only shows the plan: the refusal is a warning too.
void preview_release(const Context& context, const std::vector<migration::Migration>& directory,
                     const migration::MigrationPlan& plan, const HoldsData& holds_data = {});

}  // namespace syzygy::workflow
