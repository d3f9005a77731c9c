// image_check.h - the last step of `syzygy wait`: checks that the image is compatible with the schema, and records its
// migrations as the set of --release.
#pragma once

#include <string>

#include "workflow/daemon/calls.h"
#include "workflow/failure.h"
#include "workflow/release/release_reader.h"

namespace syzygy::workflow {

// If `reader` is not null and has read the database, its history decides instead of the daemon.
Attempt<void> check_image(const Context& context, const WaitOptions& args, const v1::Manifest& manifest,
                          const HistoryReader* reader, const Connect& connect);

// For a check that cannot be made. It fails only if --fail-on-incompatible needs the check.
Attempt<void> skip_image_check(const WaitOptions& args, const std::string& why);

}  // namespace syzygy::workflow
