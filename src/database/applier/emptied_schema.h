// emptied_schema.h - detects a reset schema under a history that records none, as 0.1.0 wrote it.
//
// If no schema on the search path has a table, the snapshot of such a history has an OtherSchema whose `recorded` is
// empty. That alone is no reason to refuse: only the migrations can say whether there should be tables. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "applier/target.h"
#include "migration/source/source.h"

namespace syzygy::applier {

// SCHEMA_EMPTIED, as from refuses_other_schema(), if the applied migrations leave a table in the working schema.
// REQUIRES: `directory` after match_history().
std::optional<Error> refuses_emptied_schema(const std::string& place, const db::TargetOptions& options,
                                            const history::Snapshot& snapshot,
                                            const std::vector<migration::Migration>& directory);

}  // namespace syzygy::applier
