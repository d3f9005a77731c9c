// recent_ids.h - completes the daemon's list of recently applied IDs (Target.standing) for one directory.
//
// A versioned migration that has left the list can be inferred from a later one. A repeatable text cannot, and enough
// texts displace every version. The daemon also has the whole history, but shows it only by checking a release.
#pragma once

#include <vector>

#include "client/cpp/client.h"
#include "migration/source/source.h"

namespace syzygy::workflow {

// Adds the directory's migrations that are applied but not listed. Makes no call unless there are repeatable
// migrations, and adds nothing if the daemon cannot tell. Errors: those of the first call, if it may succeed later.
Result<v1::Target> with_complete_ids(v1::Target target, const std::vector<migration::Migration>& directory,
                                     Client& client, const Bound& bound);

// Whether a text of a repeatable migration is among the recent IDs. Pure.
bool lists_repeatable_text(const v1::Target& target);

}  // namespace syzygy::workflow
