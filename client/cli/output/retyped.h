// retyped.h - commands that a message advises, whole: with the way to the daemon and to the database that this process
// was given, so that they work as they are printed.
#pragma once

#include <string>

#include "base/result.h"
#include "client/cli/config/settings.h"

namespace syzygy::cli {

// " --database postgresql://db/orders --daemon db:7411", quoted for a shell. An address with a secret in it is left to
// the environment where it stands there, and else written URL.
std::string retyped(const Settings& settings);

// "syzygy target rebind NAME --database ... --reason ..." for the target and the database of these settings.
std::string rebind_command(const Settings& settings, const std::string& reason);

// The error's message; of a refused token with the file that it is from.
std::string told(const Settings& settings, const Error& error);

// The message, with each command that it advises made whole: "syzygy history adopt" gets the target, the database, the
// directory and whatever else it needs and these settings have, so that it works as it is printed.
std::string with_whole_commands(const Settings& settings, const std::string& message);

// A command that the daemon advises, with the way to it, and with the database where it leaves that open.
std::string typed_here(const std::string& command, const Settings& settings);
inline auto typed_by(const Settings& settings) {
  return [&settings](const std::string& command) { return typed_here(command, settings); };
}

}  // namespace syzygy::cli
