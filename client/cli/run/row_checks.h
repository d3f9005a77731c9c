// row_checks.h - the part of `syzygy check` that --rows adds.
#pragma once

#include "client/cli/commands/commands.h"
#include "client/cli/output/check_report.h"

namespace syzygy::cli {

// Checks every migration that is pending in the configured database, and adds the results to the report. Returns 0, or
// prints an error and returns its exit code.
int check_existing_rows(const Context& context, Duration time_limit, CheckReport& report);

}  // namespace syzygy::cli
