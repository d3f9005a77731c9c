// suggested_command.h - renders this process's flags for the commands that messages suggest (see suggest()), so that
// they work as printed.
#pragma once

#include <string>

#include "base/result.h"
#include "migration/plan/suggestion.h"
#include "syzygy/v1/syzygy.pb.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// The flags to pass to suggest().
migration::CommandFlags command_flags(const Config& config);

// " --daemon db:7411 --token-file token": the daemon's connection flags that differ from their defaults.
std::string daemon_flags(const Config& config);

// " --database postgresql://db/orders --daemon db:7411", quoted for a shell. A URL that contains a secret is omitted if
// it comes from the environment, and otherwise replaced with the placeholder URL.
std::string connection_flags(const Config& config);

// "syzygy target rebind NAME --database ... --reason ..." for the target and the database of these settings.
std::string rebind_command(const Config& config, const std::string& reason);

// The message of a failed call to the daemon, with its commands completed. For a rejected token, it names the token
// file.
std::string error_text(const Config& config, const Error& error);

// Completes a command that the daemon suggests. It is built from the arguments; an older daemon sends only the text.
std::string complete_command(const v1::NextCommand& next, const Config& config);
inline auto command_completer(const Config& config) {
  return [&config](const v1::NextCommand& next) { return complete_command(next, config); };
}

// The settings with which to complete `syzygy migrate --to STEP`. If a round is already waiting with that plan, the
// command must pass its quorum, and where instances report, it must name a release.
Config config_to_apply(Config config, const v1::Target& target, const std::string& step);

}  // namespace syzygy::workflow
