// next_command.h - completes the commands that the daemon suggests with this process's flags.
#pragma once

#include <string>

#include "syzygy/v1/syzygy.pb.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {

// Completes a command that the daemon suggests. One without arguments runs another program, and stays as it is.
std::string complete_command(const v1::NextCommand& next, const Config& config);
inline auto command_completer(const Config& config) {
  return [&config](const v1::NextCommand& next) { return complete_command(next, config); };
}

// The settings with which to complete `syzygy migrate --to STEP`. If a round is already waiting with that plan, the
// command must pass its quorum, and where instances report, it must name a release.
Config config_to_apply(Config config, const v1::Target& target, const std::string& step);

}  // namespace syzygy::workflow
