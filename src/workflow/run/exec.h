// exec.h - `syzygy exec`: runs a command once, after the quorum has joined.
#pragma once

#include "applier/target.h"
#include "workflow/context.h"
#include "workflow/outcome.h"

namespace syzygy::workflow {

// `target` is null without --database, and otherwise prepared. Call it from the main thread (see child.h).
Ended run_exec(const Context& context, const ExecOptions& args, const std::shared_ptr<Client>& client,
               std::unique_ptr<applier::Target> target);

}  // namespace syzygy::workflow
