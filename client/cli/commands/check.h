// check.h - the end of `syzygy check`, which `syzygy split` shares.
#pragma once

#include <span>

#include "client/cli/context.h"
#include "workflow/check/branch_check.h"

namespace syzygy::cli {

// Checks the schema file, prints the report, and returns its exit code.
Exit finish_check(const Context& context, const workflow::CheckOptions& options, workflow::CheckReport report);

// In a project without a configuration, this must precede any advice to run `split`, which would replace a file.
void advise_init(const Context& context, std::span<const workflow::CheckProblem> problems);

}  // namespace syzygy::cli
