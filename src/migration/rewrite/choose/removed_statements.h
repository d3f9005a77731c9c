// removed_statements.h - what the statements that restate() has removed ask of the recipes of the others.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "migration/schema/known_table.h"

namespace syzygy::migration {

// An index that the migration drops before a type change, and the one that it creates afterwards.
struct ReplacedIndex {
  std::string name;
  Dependent replacement;
};

struct RemovedStatements {
  std::vector<ReplacedIndex> indexes;
  std::set<std::size_t> without_triggers;  // the statements that stood between DISABLE TRIGGER and ENABLE TRIGGER
};

}  // namespace syzygy::migration
