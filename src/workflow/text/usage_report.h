// usage_report.h - describes a migration that --unused-for holds, for the terminal and for the daemon. Pure.
#pragma once

#include <string>

#include "base/activity.h"
#include "workload/monitor.h"

namespace syzygy::workflow {

// One line that changes only with the reason: "0007_drop_note is held by --unused-for: column orders.note is in use".
std::string hold_line(const workload::HeldStep& held, Duration window);

// A line for each statement or other reason.
std::string hold_details(const workload::HeldStep& held);
// What to do after the timeout.
std::string hold_hint(const workload::HeldStep& held);

activity::Hold hold_activity(const workload::HeldStep& held, Duration window);

}  // namespace syzygy::workflow
