// resolve.h - `syzygy resolve`: ends a round whose outcome is unknown, by the database's record or the operator's word.
#pragma once

#include "workflow/daemon/calls.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// Returns the target as it is afterwards.
Attempt<v1::Target> resolve_round(const Context& context, const ResolveOptions& args, const Connect& connect);

}  // namespace syzygy::workflow
