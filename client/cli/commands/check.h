// check.h - the end of `syzygy check`, which `syzygy split` shares.
#pragma once

#include "client/cli/context.h"
#include "workflow/check/branch_check.h"

namespace syzygy::cli {

// Checks the schema file, prints the report, and returns its exit code.
Exit finish_check(const Context& context, const workflow::CheckOptions& options, workflow::CheckReport report);

}  // namespace syzygy::cli
