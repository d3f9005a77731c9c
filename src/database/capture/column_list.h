// column_list.h - reads the list of rails.h from the scratch database.
#pragma once

#include <string>

#include "base/result.h"
#include "capture/workbench.h"

namespace syzygy::capture {

// It omits partitions, and the tables of extensions, of Syzygy and of the tool. Error: SCRATCH_FAILED.
Result<std::string> column_list_of(Workbench& bench, const Tool& tool);

}  // namespace syzygy::capture
