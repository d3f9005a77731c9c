// gate_report.h - formats the state of a target's release gate, for `status` and `presence`. Pure; escapes like
// messages.h.
#pragma once

#include <string>
#include <vector>

#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// A heading and a row per region: its release, vote, instances, and what it blocks. Empty if no party votes or reports.
std::vector<std::string> region_table(const v1::Target& target);

// A line for each incompatible release that is running, for the release whose end started a hold, and for each setting
// that differs from the default: mode, pause, override, expiry, exemptions and compatible releases.
std::vector<std::string> gate_notes(const v1::Target& target);

}  // namespace syzygy::cli
