// activity_report.h - formats a target's tenants, backfills and --unused-for holds for `syzygy status`. Pure. Text from
// other processes is escaped.
#pragma once

#include <string>

#include "syzygy/v1/activity.pb.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {

// Indented lines to follow target_report(): each entry's cause, last report, statements and suggested commands.
std::string activity_report(const v1::TargetActivity& target, const workflow::CommandCompleter& complete);

// One line per entry, in the columns of target_line().
std::string activity_lines(const v1::TargetActivity& target);

}  // namespace syzygy::cli
