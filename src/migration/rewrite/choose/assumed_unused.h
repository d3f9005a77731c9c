// assumed_unused.h - the destructive statements that `split` let pass because their table or column was new on the
// branch (unreleased.h), where a database has since got that object without them. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "migration/source/source.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

struct AssumedUnused {
  std::size_t migration = 0;  // the index of its first step in the directory
  Place place;                // in the author's file
  std::string statement;      // on one line
  std::string change;         // "deletes rows of table notes"
  ObjectName table;
  std::string column;  // whose values it destroys; empty for whole rows
  std::string creator_file;
  bool may_be_late = false;  // it may run after the deployment, where it assumes only that no question was needed
};

// Of the migrations whose first step is pending, and whose object is created by one that is not.
std::vector<AssumedUnused> outdated_assumptions(const std::vector<Migration>& directory,
                                                const std::vector<bool>& pending, const StageRules& stages);

}  // namespace syzygy::migration
