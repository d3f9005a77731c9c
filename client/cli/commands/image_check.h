// image_check.h - the last step of `syzygy wait`: checks that the image is compatible with the schema, and records its
// migrations as the set of --release.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "client/cli/commands/commands.h"
#include "migration/plan/plan.h"

namespace syzygy::cli {

// Prints what is wrong, and returns the exit code. `history`, if the database was read, decides instead of the daemon.
// `client` is null if none has been opened yet.
int check_image(const Context& context, const WaitArgs& args, const v1::Manifest& manifest,
                const std::optional<std::vector<migration::AppliedStep>>& history, std::shared_ptr<Client> client);

// For a check that cannot be made. Returns 0, or prints `why` and returns kExitGate if --fail-on-incompatible needs it.
int skip_image_check(const Context& context, const WaitArgs& args, const std::string& why);

}  // namespace syzygy::cli
