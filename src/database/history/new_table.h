// new_table.h - the history table that a new database gets, so that the directory's own tool can continue there.
//
// Pure. The applier creates it with the first step, and keeps it in sync as after `history adopt` (foreign.h).
#pragma once

#include <optional>
#include <vector>

#include "db/options.h"
#include "migration/source/project.h"
#include "migration/source/source.h"

namespace syzygy::history {

// nullopt if the format is not certain or has no table. `create` is empty if a migration creates the table or its
// schema itself, as a dump does. `has_search_path`: the database URL sets one.
std::optional<db::NewTable> new_table_for(const migration::Project& project,
                                          const std::vector<migration::Migration>& directory,
                                          migration::Dialect dialect, bool has_search_path);

}  // namespace syzygy::history
