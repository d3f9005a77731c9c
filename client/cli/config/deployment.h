// deployment.h - completes the settings that depend on each other: which of two conflicting ones wins, and what
// `regions` implies for a command. Pure.
#pragma once

#include <string>

#include "client/cli/config/arguments.h"
#include "client/cli/config/flags.h"
#include "client/cli/config/settings.h"

namespace syzygy::cli {

// Call it once every source has been read. Returns an error, or an empty string.
std::string resolve_deployment(const Flags& flags, Settings& s, Arguments& arguments);

}  // namespace syzygy::cli
