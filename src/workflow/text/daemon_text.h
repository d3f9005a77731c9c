// daemon_text.h - completes the commands in free text that arrives from the daemon.
//
// The daemon's errors and stored outcomes are sentences, so the commands in them can only be found by scanning. Never
// pass text that this process composed: it may quote a user's SQL or file names, and suggest() builds its commands
// complete. Pure, apart from the environment.
#pragma once

#include <string>

#include "workflow/config.h"

namespace syzygy::workflow {

// Adds this process's flags to each command that `message` suggests.
std::string complete_daemon_text(const Config& config, const std::string& message);

}  // namespace syzygy::workflow
