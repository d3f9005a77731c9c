// wait.h - `syzygy wait`: blocks until the migrations that an image needs are applied.
//
// It reads from the daemon or the database, and changes only the daemon's record of the release. Thousands of pods may
// wait at once, so each request is a long poll.
#pragma once

#include <string>
#include <vector>

#include "workflow/daemon/calls.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// For the migrations of the configured directory.
Attempt<void> wait_for_directory(const Context& context, const WaitOptions& args, const Connect& connect);
// For the run of `exec` that has `args.plan_hash`.
Attempt<void> wait_for_run(const Context& context, const WaitOptions& args, const Connect& connect);
// For pending steps, in the order in which they will be applied.
Attempt<void> wait_for_steps(const Context& context, const WaitOptions& args, const Connect& connect,
                             std::vector<std::string> steps);

}  // namespace syzygy::workflow
