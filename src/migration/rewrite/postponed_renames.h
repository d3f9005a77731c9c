// postponed_renames.h - moves a column's rename behind the statements that use its new name.
//
// A bridged column keeps its old name until after the deployment, so its new indexes, constraints and defaults must be
// written for that name. Pure.
#pragma once

#include <vector>

#include "migration/rewrite/restate.h"

namespace syzygy::migration {

// Returns whether it moved any.
bool postpone_renames(const SplitDraft& draft, std::vector<Restated>& statements);

}  // namespace syzygy::migration
