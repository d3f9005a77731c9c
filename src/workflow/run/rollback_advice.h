// rollback_advice.h - what --revert-to says about the next command of a rollback (docs/dropped.md). It never fails a
// run.
#pragma once

#include "client/cpp/client.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Before a coordinated revert, which might wait for a release to stop that only this revert allows to stop.
// Returns whether it found post-deploy steps that can be taken back.
bool advise_before_revert(const Context& context, Migrations& migrations);
// After steps were reverted: says how to end the daemon's pause. `had_post_deploy` is the result of the above.
void advise_after_revert(const Context& context, Client& client, bool had_post_deploy);

// Whether the migration of that step follows the one that --revert-to names.
bool is_in_revert_range(const Config& config, const StepId& step);

}  // namespace syzygy::workflow
