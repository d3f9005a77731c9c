// suggested_command.h - renders this process's flags for the commands that messages suggest (see suggest()), so that
// they work as printed.
#pragma once

#include <string>

#include "migration/plan/suggestion.h"
#include "workflow/config.h"

namespace syzygy::workflow {

// The flags to pass to suggest().
migration::CommandFlags command_flags(const Config& config);

// " --daemon db:7411 --token-file token": the daemon's connection flags that differ from their defaults.
// The token and the certificate are left out unless Config::shares_credentials is set.
std::string daemon_flags(const Config& config);

// " --database postgresql://db/orders --daemon db:7411", quoted for a shell. A URL that contains a secret is omitted if
// it comes from the environment, and otherwise replaced with the placeholder URL.
std::string connection_flags(const Config& config);

// "syzygy target rebind NAME --database ... --reason ..." for the target and the database of these settings.
std::string rebind_command(const Config& config, const std::string& reason);

}  // namespace syzygy::workflow
