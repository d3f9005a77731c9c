// suggested_command.h - renders this process's flags for the commands that messages suggest (see suggest()), so that
// they work as printed.
#pragma once

#include <string>

#include "base/result.h"
#include "client/cli/config/settings.h"
#include "migration/plan/suggestion.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

// The flags to pass to suggest().
migration::CommandFlags command_flags(const Settings& settings);

// " --daemon db:7411 --token-file token": the daemon's connection flags that differ from their defaults.
std::string daemon_flags(const Settings& settings);

// " --database postgresql://db/orders --daemon db:7411", quoted for a shell. A URL that contains a secret is omitted if
// it comes from the environment, and otherwise replaced with the placeholder URL.
std::string connection_flags(const Settings& settings);

// "syzygy target rebind NAME --database ... --reason ..." for the target and the database of these settings.
std::string rebind_command(const Settings& settings, const std::string& reason);

// The message of a failed call to the daemon, with its commands completed. For a rejected token, it names the token
// file.
std::string error_text(const Settings& settings, const Error& error);

// Completes a command that the daemon suggests. It is built from the arguments; an older daemon sends only the text.
std::string complete_command(const v1::NextCommand& next, const Settings& settings);
inline auto command_completer(const Settings& settings) {
  return [&settings](const v1::NextCommand& next) { return complete_command(next, settings); };
}

// The settings with which to complete `syzygy migrate --to STEP`. If a round is already waiting with that plan, the
// command must pass its quorum, and where instances report, it must name a release.
Settings settings_to_apply(Settings settings, const v1::Target& target, const std::string& step);

}  // namespace syzygy::cli
