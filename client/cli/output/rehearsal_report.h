// rehearsal_report.h - prints the table of `migrate --rehearse` on standard output, as text or Markdown.
#pragma once

#include "client/cli/config/settings.h"
#include "workflow/outcome.h"

namespace syzygy::cli {

// Prints nothing with --output json, whose result has the steps.
void print_rehearsal(const Settings& settings, const workflow::Ended& ended);

}  // namespace syzygy::cli
