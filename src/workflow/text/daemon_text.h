// daemon_text.h - completes the commands in free text that arrives from the daemon.
//
// The daemon's errors and stored outcomes are sentences, and may have been written by an older daemon or a released
// client, so the commands in them can only be found by scanning. Never pass text that this process composed: it may
// quote a user's SQL or file names, and suggest() builds its commands complete. Pure, apart from the environment.
#pragma once

#include <string>

#include "workflow/config.h"

namespace syzygy::workflow {

// Adds this process's flags to each command that `message` suggests.
std::string complete_daemon_text(const Config& config, const std::string& message);

// The same for the NextCommand of an older daemon, which has no arguments. Fills in "--database URL".
std::string complete_daemon_command(const Config& config, const std::string& command);

}  // namespace syzygy::workflow
