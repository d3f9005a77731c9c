// drift_report.h - the result of `syzygy drift`, as text or JSON on standard output.
#pragma once

#include "client/cli/config/settings.h"
#include "workflow/check/inspected_target.h"

namespace syzygy::cli {

void print_drift(const Settings& settings, const workflow::DriftReport& report);

}  // namespace syzygy::cli
