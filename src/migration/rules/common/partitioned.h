// partitioned.h - checks and advice for partitioned tables, shared by several rules.
#pragma once

#include <string>
#include <string_view>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// The action's table if it is known to be partitioned; otherwise nullptr.
const KnownTable* partitioned_table(const Action& action, const Subject& subject);

// Advice for adding a key to a partitioned table, partition by partition. `key` is "UNIQUE" or "PRIMARY KEY".
std::string key_by_partitions(const Action& action, std::string_view key);

}  // namespace syzygy::migration
