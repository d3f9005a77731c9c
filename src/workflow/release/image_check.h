// image_check.h - the last step of `syzygy wait`: checks that the image is compatible with the schema, and records its
// migrations as the set of --release.
#pragma once

#include <optional>
#include <vector>

#include "migration/plan/plan.h"
#include "workflow/daemon/calls.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// `history`, if the database was read, decides instead of the daemon.
Attempt<void> check_image(const Context& context, const WaitOptions& args, const v1::Manifest& manifest,
                          const std::optional<std::vector<migration::AppliedStep>>& history, const Connect& connect);

// For a check that cannot be made. It fails only if --fail-on-incompatible needs the check.
Attempt<void> skip_image_check(const WaitOptions& args, const std::string& why);

}  // namespace syzygy::workflow
