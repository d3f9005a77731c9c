// exec.h - `syzygy exec`: runs a command once, after the quorum has joined.
#pragma once

#include "applier/target.h"
#include "client/cpp/client.h"
#include "workflow/failure.h"
#include "workflow/outcome.h"

namespace syzygy::workflow {

// Opens and prepares --database, and checks that its DDL guard satisfies --mode. Null without --database.
Attempt<std::unique_ptr<applier::Target>> open_exec_target(const Context& context, const ExecOptions& args);

// Call it from the main thread (see child.h).
Ended run_exec(const Context& context, const ExecOptions& args, const std::shared_ptr<Client>& client,
               std::unique_ptr<applier::Target> target);

}  // namespace syzygy::workflow
