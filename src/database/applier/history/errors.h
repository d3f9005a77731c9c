// errors.h - the errors that several manual changes to the history share.
#pragma once

#include <string>

#include "base/result.h"

namespace syzygy::applier {

// Of code kFailedPrecondition.
Error history_error(std::string reason, std::string message);
// STEP_RUNS. `place` is Target::describe(), and `what` the command to repeat.
Error step_runs(const std::string& place, const std::string& what);

}  // namespace syzygy::applier
