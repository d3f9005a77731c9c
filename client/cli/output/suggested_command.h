// suggested_command.h - completes the commands that messages suggest with this process's daemon and database flags, so
// that they work as printed. A command is recognised by the prefix "syzygy ".
#pragma once

#include <string>

#include "base/result.h"
#include "client/cli/config/settings.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// " --daemon db:7411 --token-file token": the daemon's connection flags that differ from their defaults.
std::string daemon_flags(const Settings& settings);

// " --database postgresql://db/orders --daemon db:7411", quoted for a shell. A URL that contains a secret is omitted if
// it comes from the environment, and otherwise replaced with the placeholder URL.
std::string connection_flags(const Settings& settings);

// "syzygy target rebind NAME --database ... --reason ..." for the target and the database of these settings.
std::string rebind_command(const Settings& settings, const std::string& reason);

// The error's message. For a rejected token, it names the token file; for an unknown target, `syzygy target list`.
std::string error_text(const Settings& settings, const Error& error);

// Completes each command that `message` suggests. For example, "syzygy history adopt" gets --target, --database and
// --dir from `settings`.
std::string complete_commands(const Settings& settings, const std::string& message);

// Adds the daemon's connection flags to a single suggested command, and fills in its "--database URL" placeholder.
std::string with_connection_flags(const std::string& command, const Settings& settings);

// The same for a command that the daemon suggests. It is built from the arguments; an older daemon sends only the text.
std::string complete_command(const v1::NextCommand& next, const Settings& settings);
inline auto command_completer(const Settings& settings) {
  return [&settings](const v1::NextCommand& next) { return complete_command(next, settings); };
}

// The settings with which to complete `syzygy migrate --to STEP`. If a round is already waiting with that plan, the
// command must pass its quorum, and where instances report, it must name a release.
Settings settings_to_apply(Settings settings, const v1::Target& target, const std::string& step);

}  // namespace syzygy::cli
