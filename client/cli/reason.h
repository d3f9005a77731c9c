// reason.h - the --reason of an action that is recorded. In a terminal, a missing one is asked for.
#pragma once

#include <functional>
#include <string>

#include "client/cli/context.h"

namespace syzygy::cli {

// Fails if there is no reason. Call it before the command has any effect, because the command may be run again.
Attempt<void> require_reason(const Settings& settings, const std::string& example);

// Runs `command`. If require_reason() stops it in a terminal, reads settings.reason from there, and runs it again.
Exit asking_for_reason(Settings& settings, const std::function<Exit()>& command);

}  // namespace syzygy::cli
