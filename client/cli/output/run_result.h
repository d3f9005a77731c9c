// run_result.h - prints how a run that applies migrations has ended.
#pragma once

#include "client/cli/context.h"
#include "workflow/outcome.h"

namespace syzygy::cli {

// Prints the final line, writes --result and the same JSON for --output json, and returns the exit code. Failure to
// write the file is only a warning.
int finish(const Context& context, const workflow::Ended& ended);
// The same for the result of run_direct(). After a local run, it then updates the schema file.
Exit finish_direct(const Context& context, Result<workflow::Ended> result);

}  // namespace syzygy::cli
